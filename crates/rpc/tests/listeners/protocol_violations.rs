//! Clients that violate the protocol get an error or are disconnected. Other clients notice
//! nothing.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bailiwick_rpc::limits::{FRAME_BYTES_MAX, PREFACE_BYTES_MAX};
use bailiwick_rpc::preface::{ClientHello, RefusalCode, ServerHello};
use bailiwick_rpc::server::Limits;
use bailiwick_rpc::tls::{caller_client_config, server_name_of};
use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::fixture::*;

/// Connects by TLS as a caller, and sends nothing yet.
async fn raw(pki: &Pki, listener: &Open) -> TlsStream<TcpStream> {
    let tls = caller_client_config(&pki.ca(), None).unwrap();
    let socket = TcpSocket::new_v4().unwrap();
    // What isn't read stays at the listener.
    socket.set_recv_buffer_size(16 * 1024).unwrap();
    let tcp = socket.connect(listener.addr.parse().unwrap()).await.unwrap();
    TlsConnector::from(tls).connect(server_name_of(&listener.addr).unwrap(), tcp).await.unwrap()
}

async fn send(io: &mut TlsStream<TcpStream>, body: &[u8]) {
    io.write_u32(body.len() as u32).await.unwrap();
    io.write_all(body).await.unwrap();
    io.flush().await.unwrap();
}

async fn receive(io: &mut TlsStream<TcpStream>) -> io::Result<Vec<u8>> {
    let length = io.read_u32().await?;
    let mut body = vec![0; length as usize];
    io.read_exact(&mut body).await?;
    Ok(body)
}

fn pack(value: &impl Serialize) -> Vec<u8> {
    rmp_serde::to_vec_named(value).unwrap()
}

/// Connects by TLS and sends a valid preface. The test decides what follows.
async fn raw_let_in(pki: &Pki, listener: &Open) -> TlsStream<TcpStream> {
    let mut io = raw(pki, listener).await;
    send(&mut io, &pack(&hello().with_token(token()))).await;
    match rmp_serde::from_slice(&receive(&mut io).await.unwrap()).unwrap() {
        ServerHello::Accepted(_) => io,
        ServerHello::Refused(refusal) => panic!("{refusal}"),
    }
}

async fn another_client_is_served(pki: &Pki, listener: &Open) {
    let other = client(
        connect_as_caller(listener, &pki.ca(), None, hello().with_token(token())).await.unwrap(),
    );
    assert_eq!(other.echo(soon(), "hello".into()).await.unwrap(), "hello");
}

#[derive(Serialize)]
enum Sent<T> {
    Request { context: SentContext, id: u64, message: T },
}

#[derive(Serialize)]
struct SentContext {
    deadline: SentDuration,
}

#[derive(Serialize)]
struct SentDuration {
    secs: u64,
    nanos: u32,
}

fn request<T>(id: u64, message: T) -> Sent<T> {
    Sent::Request {
        context: SentContext { deadline: SentDuration { secs: u64::MAX, nanos: u32::MAX } },
        id,
        message,
    }
}

#[derive(Serialize)]
enum Method {
    Echo { text: &'static str },
    Sized { bytes: usize },
    Sing { song: &'static str },
}

#[tokio::test]
async fn an_absurd_deadline_is_served_like_any_other() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let mut io = raw_let_in(&pki, &listener).await;
    send(&mut io, &pack(&request(1, Method::Echo { text: "for ever" }))).await;
    let answer = receive(&mut io).await.unwrap();
    assert!(String::from_utf8_lossy(&answer).contains("for ever"));
    another_client_is_served(&pki, &listener).await;
}

#[tokio::test]
async fn an_unknown_method_fails_its_own_call_only() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let mut io = raw_let_in(&pki, &listener).await;
    for id in 1..200 {
        send(&mut io, &pack(&request(id, Method::Sing { song: "la" }))).await;
    }
    for _ in 1..200 {
        let answer = receive(&mut io).await.unwrap();
        assert!(String::from_utf8_lossy(&answer).contains("cannot decode the message"));
    }
    send(&mut io, &pack(&request(200, Method::Echo { text: "still here" }))).await;
    assert!(String::from_utf8_lossy(&receive(&mut io).await.unwrap()).contains("still here"));
}

#[tokio::test]
async fn a_frame_too_large_ends_its_connection_only() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let mut io = raw_let_in(&pki, &listener).await;
    io.write_u32(FRAME_BYTES_MAX as u32 + 1).await.unwrap();
    io.flush().await.unwrap();
    assert!(within("the connection ends", receive(&mut io)).await.is_err());
    another_client_is_served(&pki, &listener).await;
}

#[tokio::test]
async fn messages_too_large_fail_their_own_calls_either_way() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let client = client(
        connect_as_caller(&listener, &pki.ca(), None, hello().with_token(token())).await.unwrap(),
    );
    let sent = client.measure(soon(), vec![0; FRAME_BYTES_MAX + 1].into()).await.unwrap_err();
    assert!(format!("{sent:?}").contains("TooLarge"), "{sent:?}");
    let answered = client.sized(soon(), FRAME_BYTES_MAX).await.unwrap_err();
    assert!(format!("{answered:?}").contains("the limit is 8388608"), "{answered:?}");
    assert_eq!(
        client.sized(soon(), FRAME_BYTES_MAX - 1000).await.unwrap().len(),
        FRAME_BYTES_MAX - 1000
    );
    assert_eq!(
        client.measure(soon(), vec![0; FRAME_BYTES_MAX - 1000].into()).await.unwrap(),
        FRAME_BYTES_MAX - 1000
    );
}

#[tokio::test]
async fn answers_that_nobody_reads_have_so_much_room_together() {
    const BYTES: usize = FRAME_BYTES_MAX - 1024;
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let mut unread = Vec::new();
    for _ in 0..LARGE_KIB_MAX * 1024 / FRAME_BYTES_MAX {
        let mut io = raw_let_in(&pki, &listener).await;
        send(&mut io, &pack(&request(1, Method::Sized { bytes: BYTES }))).await;
        // The answer has begun to arrive.
        let length = within("an answer", io.read_u32()).await.unwrap();
        unread.push((io, length));
    }
    let client = client(
        connect_as_caller(&listener, &pki.ca(), None, hello().with_token(token())).await.unwrap(),
    );
    let refused = client.sized(soon(), BYTES).await.unwrap_err();
    assert!(format!("{refused:?}").contains("buffer is full"), "{refused:?}");
    assert_eq!(client.sized(soon(), 1_000).await.unwrap().len(), 1_000);
    for (mut io, length) in unread {
        io.read_exact(&mut vec![0; length as usize]).await.unwrap();
    }
    assert_eq!(client.sized(soon(), BYTES).await.unwrap().len(), BYTES);
}

#[tokio::test]
async fn many_answers_on_one_connection_have_no_more_room_than_a_few_large_ones() {
    const BYTES: usize = 63 * 1024;
    const REQUESTS: u64 = 500;
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let mut greedy = raw_let_in(&pki, &listener).await;
    for id in 0..REQUESTS {
        send(&mut greedy, &pack(&request(id, Method::Sized { bytes: BYTES }))).await;
    }
    let client = client(
        connect_as_caller(&listener, &pki.ca(), None, hello().with_token(token())).await.unwrap(),
    );
    within("all room is taken", async { while client.sized(soon(), BYTES).await.is_ok() {} }).await;
    for _ in 0..REQUESTS {
        receive(&mut greedy).await.unwrap();
    }
    assert_eq!(client.sized(soon(), BYTES).await.unwrap().len(), BYTES);
}

#[tokio::test]
async fn a_garbage_preface_is_told_what_is_wanted() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let stranger = ClientHello { magic: "SSH-2.0".into(), ..hello() };
    for garbage in [b"GET / HTTP/1.1".to_vec(), vec![], vec![0xc1], pack(&stranger)] {
        let mut io = raw(&pki, &listener).await;
        send(&mut io, &garbage).await;
        match rmp_serde::from_slice(&within("an answer", receive(&mut io)).await.unwrap()).unwrap()
        {
            ServerHello::Refused(refusal) => assert_eq!(refusal.code, RefusalCode::PREFACE),
            ServerHello::Accepted(hello) => panic!("{hello:?}"),
        }
        assert!(receive(&mut io).await.is_err());
    }
    let mut io = raw(&pki, &listener).await;
    io.write_u32(PREFACE_BYTES_MAX as u32 + 1).await.unwrap();
    io.flush().await.unwrap();
    match rmp_serde::from_slice(&within("an answer", receive(&mut io)).await.unwrap()).unwrap() {
        ServerHello::Refused(refusal) => {
            assert!(refusal.message.contains("65537 bytes"), "{refusal}")
        }
        ServerHello::Accepted(hello) => panic!("{hello:?}"),
    }
    another_client_is_served(&pki, &listener).await;
}

#[tokio::test]
async fn those_who_never_finish_their_handshake_keep_nobody_out() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits { handshakes_max: 4, ..Limits::default() }).await;
    let mut hanging = Vec::new();
    for _ in 0..20 {
        hanging.push(TcpStream::connect(&listener.addr).await.unwrap());
    }
    another_client_is_served(&pki, &listener).await;
    // The oldest connections were closed to make room, long before their timeout.
    assert!(listener.stats.evicted_total.load(Ordering::Relaxed) >= 16);
    let mut byte = [0; 1];
    let read = within("the oldest is cut off", hanging.remove(0).read(&mut byte)).await;
    assert!(matches!(read, Ok(0) | Err(_)), "{read:?}");
}

#[tokio::test]
async fn a_handshake_or_a_preface_has_its_time_and_no_more() {
    let pki = Pki::new("demo");
    // The other one must keep to it too, on a busy machine as well.
    let short = Duration::from_secs(1);
    let listener = open_callers(
        &pki,
        Limits { handshake_timeout: short, preface_timeout: short, ..Limits::default() },
    )
    .await;
    let mut silent = TcpStream::connect(&listener.addr).await.unwrap();
    assert_eq!(within("cut off", silent.read(&mut [0; 1])).await.unwrap(), 0);
    let mut mute = raw(&pki, &listener).await;
    assert!(within("cut off", receive(&mut mute)).await.is_err());
    another_client_is_served(&pki, &listener).await;
    assert_eq!(listener.stats.failed_total.load(Ordering::Relaxed), 2);
}
