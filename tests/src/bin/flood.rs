//! The process that `harness::flood` starts to flood a test's nodes.

#[tokio::main]
async fn main() {
    bailiwick_tests::harness::flood::attack_if_ordered().await;
}
