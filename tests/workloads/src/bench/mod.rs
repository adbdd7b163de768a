//! The benchmarks that run real nodes. Those of the engine alone are examples of its crates, so that
//! they build without the node.

mod calls;
mod followers;
mod hostile;
mod http;
mod matrix;
mod scim;
mod size;
mod staff;
mod wire;
mod write;

use clap::Subcommand;

#[derive(Subcommand)]
pub enum Benchmark {
    Calls(calls::Options),
    Followers(followers::Options),
    Hostile(hostile::Options),
    Http(http::Options),
    Matrix(matrix::Options),
    Scim(scim::Options),
    Size(size::Options),
    Staff(staff::Options),
    Wire(wire::Options),
    Write(write::Options),
}

pub async fn run(benchmark: Benchmark) -> Result<(), String> {
    match benchmark {
        Benchmark::Calls(options) => calls::run(options).await,
        Benchmark::Followers(options) => followers::run(options).await,
        Benchmark::Hostile(options) => hostile::run(options).await,
        Benchmark::Http(options) => http::run(options).await,
        Benchmark::Matrix(options) => matrix::run(options).await,
        Benchmark::Scim(options) => scim::run(options).await,
        Benchmark::Size(options) => size::run(options).await,
        Benchmark::Staff(options) => staff::run(options).await,
        Benchmark::Wire(options) => wire::run(options).await,
        Benchmark::Write(options) => write::run(options).await,
    }
}
