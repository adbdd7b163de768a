//! A network link with a delay: this process forwards its frames, and holds each of them back for a
//! while.

use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};
use std::{io, thread};

use tun_rs::{DeviceBuilder, Layer, SyncDevice};

/// Bytes of the longest frame.
const FRAME_MAX: usize = 1_514;

/// Creates two network devices with these names. What is sent to one comes out of the other after
/// `delay`, in the same order. They last until one of them is deleted.
pub fn create(names: [&str; 2], delay: Duration) -> io::Result<()> {
    let device = |name: &str| {
        DeviceBuilder::new().name(name).layer(Layer::L2).enable(false).build_sync().map(Arc::new)
    };
    let (one, other) = (device(names[0])?, device(names[1])?);
    carry(Arc::clone(&one), Arc::clone(&other), delay);
    carry(other, one, delay);
    Ok(())
}

fn carry(from: Arc<SyncDevice>, to: Arc<SyncDevice>, delay: Duration) {
    let (sender, frames) = mpsc::channel::<(Instant, Vec<u8>)>();
    thread::spawn(move || {
        let mut frame = [0; FRAME_MAX];
        // A device that is down has nothing to read yet. Reading fails once the device is deleted,
        // and that ends the link.
        while let Ok(length) = from.recv(&mut frame) {
            if sender.send((Instant::now() + delay, frame[..length].to_vec())).is_err() {
                return;
            }
        }
    });
    thread::spawn(move || {
        for (due, frame) in frames {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            // A device that is down loses what is sent to it, as any does.
            let _lost = to.send(&frame);
        }
    });
}
