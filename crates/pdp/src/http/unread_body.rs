//! Keeps an HTTP/1 connection usable when a request is answered before its body is read.
//!
//! The next request starts where the body ends, so hyper closes a connection whose body was dropped
//! before it arrived. It does not announce that, and the client's next request would fail.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use axum::response::Response;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use hyper::header::{CONNECTION, EXPECT, HeaderValue};
use hyper::{Request, Version};
use parking_lot::Mutex;
use tokio::time::timeout;
use tower::ServiceExt;

/// How long a response waits for the rest of an unread body. This is enough for a small body that
/// directly follows its headers, and limits what an unauthenticated caller can make the node read.
const DISCARD_TIMEOUT: Duration = Duration::from_millis(10);

/// Routes a request, and then discards the unread part of its body. If that fails, the response
/// announces that the connection closes.
pub(super) async fn route_and_discard(
    router: Router,
    request: Request<Incoming>,
) -> Result<Response, Infallible> {
    if request.version() == Version::HTTP_2 || request.body().is_end_stream() {
        return router.oneshot(request).await;
    }

    let (head, body) = request.into_parts();
    let expects_continue = head.headers.contains_key(EXPECT);
    let body = SharedBody(Arc::new(Mutex::new(Some(body))));
    let mut response = router.oneshot(Request::from_parts(head, body.clone())).await?;
    if body.is_end_stream() {
        return Ok(response);
    }

    // Reading would send `100 Continue`, and so invite an upload that was refused.
    if expects_continue || !matches!(timeout(DISCARD_TIMEOUT, discard(body)).await, Ok(Ok(()))) {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    Ok(response)
}

async fn discard(mut body: SharedBody) -> hyper::Result<()> {
    while !body.is_end_stream() {
        body.frame().await.transpose()?;
    }
    Ok(())
}

/// A body that outlives its handler. It holds `None` once it has been read to its end.
#[derive(Clone)]
struct SharedBody(Arc<Mutex<Option<Incoming>>>);

impl Body for SharedBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        let mut unread = self.0.lock();
        let Some(body) = unread.as_mut() else { return Poll::Ready(None) };

        let frame = ready!(Pin::new(body).poll_frame(cx));
        if frame.is_none() {
            *unread = None;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.0.lock().as_ref().is_none_or(Incoming::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.0.lock().as_ref().map_or(SizeHint::with_exact(0), Incoming::size_hint)
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::post;
    use hyper::server::conn::http1::Builder;
    use hyper::service::service_fn;
    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::sleep;

    use super::*;

    const BODIES: [(&str, &str); 2] =
        [("content-length: 2", "{}"), ("transfer-encoding: chunked", "2\r\n{}\r\n0\r\n\r\n")];

    /// Connects to a server that reads the body for `/read`, and refuses every other path.
    fn connect() -> DuplexStream {
        let (client, server) = duplex(4_096);
        let router = Router::new()
            .route("/read", post(|body: String| async move { assert_eq!(body, "{}") }));
        let service = service_fn(move |request| route_and_discard(router.clone(), request));
        tokio::spawn(Builder::new().serve_connection(TokioIo::new(server), service));
        client
    }

    async fn send_head(client: &mut DuplexStream, path: &str, headers: &str) {
        let head = format!("POST {path} HTTP/1.1\r\nhost: node\r\n{headers}\r\n\r\n");
        client.write_all(head.as_bytes()).await.expect("the connection is open");
    }

    async fn read_head(client: &mut DuplexStream) -> String {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(client.read_u8().await.expect("a response").into());
        }
        head
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_stays_open_if_the_body_follows_its_headers() {
        let mut client = connect();
        for (path, status) in [("/refused", "HTTP/1.1 404"), ("/read", "HTTP/1.1 200")] {
            for (header, body) in BODIES {
                send_head(&mut client, path, header).await;
                sleep(DISCARD_TIMEOUT / 2).await;
                client.write_all(body.as_bytes()).await.expect("the connection is open");

                let head = read_head(&mut client).await;
                assert!(head.starts_with(status) && !head.contains("connection:"), "{head}");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_announces_the_close_if_the_body_is_withheld() {
        let expecting = "content-length: 2\r\nexpect: 100-continue";
        for headers in ["content-length: 2", "transfer-encoding: chunked", expecting] {
            let mut client = connect();
            send_head(&mut client, "/refused", headers).await;

            let head = read_head(&mut client).await;
            assert!(head.starts_with("HTTP/1.1 404"), "{head}");
            assert!(head.contains("connection: close"), "{head}");
        }
    }
}
