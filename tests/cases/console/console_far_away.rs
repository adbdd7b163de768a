//! The console over a slow line, with a round trip of 300 ms and 64 kbit/s. Keys take effect at
//! once, nothing is lost, and the number of bytes for each key is reported.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use bailiwick_policy::access::Levels;
use bailiwick_tests::harness::*;

use crate::support::{answers, one_node};

const ORG: &str = "acme";
const SIZE: (u16, u16) = (120, 40);
/// How long a byte travels, one way.
const TRAVELS: Duration = Duration::from_millis(150);
/// The bandwidth in each direction, 64 kbit/s.
const BYTES_A_SECOND: u32 = 8_000;
/// How soon a character that is typed is on the screen.
const ANSWERED: Duration = promised(Duration::from_millis(500));
/// The number of bytes, in both directions, that a key may cost until its answer is shown.
const BYTES_MAX: u64 = 20_000;

/// A slow line to one address. All connections share its bandwidth.
struct Line {
    near: String,
    carried: Arc<AtomicU64>,
    /// The moments from which the line is free again, one for each direction.
    free: [Arc<Mutex<Instant>>; 2],
}

impl Line {
    fn to(far: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let near = listener.local_addr().expect("its address").to_string();
        let (far, carried) = (far.to_owned(), Arc::new(AtomicU64::new(0)));
        let free = [Instant::now(); 2].map(|now| Arc::new(Mutex::new(now)));
        let [upward, downward] = free.clone();
        let counted = Arc::clone(&carried);
        thread::spawn(move || {
            for near in listener.incoming().flatten() {
                let Ok(far) = TcpStream::connect(&far) else { continue };
                let (back, forth) = (
                    near.try_clone().expect("a second handle"),
                    far.try_clone().expect("a second handle"),
                );
                carry(near, far, Arc::clone(&upward), Arc::clone(&counted));
                carry(forth, back, Arc::clone(&downward), Arc::clone(&counted));
            }
        });
        Self { near, carried, free }
    }

    /// Waits until the line has been free for two round trips, so that no exchange is in progress.
    async fn wait_until_idle(&self) {
        until("the line is idle", BOUND, async || {
            let mut free = self.free.iter().map(|it| *it.lock().expect("the lock"));
            let is_idle = free.all(|since| since.elapsed() >= 4 * TRAVELS);
            if is_idle { Ok(()) } else { Err(format!("it has carried {} bytes", self.carried())) }
        })
        .await;
    }

    fn carried(&self) -> u64 {
        self.carried.load(Ordering::Relaxed)
    }
}

fn carry(
    mut from: TcpStream,
    mut to: TcpStream,
    free: Arc<Mutex<Instant>>,
    carried: Arc<AtomicU64>,
) {
    let (sender, pieces) = mpsc::channel::<(Instant, Vec<u8>)>();
    thread::spawn(move || {
        let mut piece = [0; 512];
        while let Ok(length @ 1..) = from.read(&mut piece) {
            carried.fetch_add(length as u64, Ordering::Relaxed);
            let mut free = free.lock().unwrap_or_else(PoisonError::into_inner);
            *free =
                Instant::now().max(*free) + Duration::from_secs(1) * length as u32 / BYTES_A_SECOND;
            if sender.send((*free + TRAVELS, piece[..length].to_vec())).is_err() {
                return;
            }
        }
    });
    thread::spawn(move || {
        for (due, piece) in pieces {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&piece).is_err() {
                return;
            }
        }
        // The other end may have closed the connection already.
        let _gone = to.shutdown(Shutdown::Write);
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_answered_at_once_and_nothing_is_lost() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 500).await;
    caller.change(&seed::group(ORG, "Kiosk", &[("Customer", Levels::R)])).await;
    caller.change(&seed::allocate(ORG, &["s1", "s2"], Some("Kiosk"))).await;
    cluster.equal().await;

    let line = Line::to(&cluster.node(1).client_addr);
    let mut console = cluster.cli(ORG).at(std::slice::from_ref(&line.near)).console(SIZE);
    console.expect("Recent changes");
    let step = |keys: &str, shown: &str| {
        let (before, began) = (line.carried(), Instant::now());
        console.press(keys);
        console.expect(shown);
        let bytes = line.carried() - before;
        progress
            .note(&format!("{keys:<10} {bytes:>6} bytes, {:.1} s", began.elapsed().as_secs_f64()));
        assert!(bytes <= BYTES_MAX, "`{keys}` costs {bytes} bytes");
    };
    step("2", "s1 Store s1");
    step("end", "s500 Store s500");

    // The list of stores causes further reads, which must not count for the next screen's keys.
    line.wait_until_idle().await;
    step("4", "Kiosk active first operator");
    console.press("/");
    let mut typed = String::new();
    for character in "kiosk".chars() {
        typed.push(character);
        console.type_text(&character.to_string());
        console.expect_within(ANSWERED, &format!("/{typed}"));
    }
    step("enter", "Kiosk active first operator");
    step("enter", "│ [ R· ]");
    step("b", "±RW");
    step("p", "2 tills gain Write on Customer (Data)");
    step("enter", "press z to undo");
    answers(&cluster, ORG, "till:s1/t1", "POST", "/v2/customers/42", "permit_group").await;
    console.press("q");
    assert!(console.ended(BOUND).success());
}
