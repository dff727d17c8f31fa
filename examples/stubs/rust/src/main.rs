//! Streams, pub/sub and jobs with only generated stubs. Each role goes on when a node fails.

mod consume;
mod produce;
mod retry;
mod subscribe;
mod work;

#[allow(dead_code, clippy::all, reason = "The stubs are generated.")]
mod v1 {
    tonic::include_proto!("slotcast.v1");
}

const USAGE: &str = "usage: stubs ADDRESS[,ADDRESS...] produce|consume|subscribe|work KEY";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), String> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [addresses, role, key] = arguments.as_slice() else {
        return Err(USAGE.into());
    };
    let nodes: Vec<&str> = addresses.split(',').collect();
    match role.as_str() {
        "produce" => produce::run(&nodes, key).await,
        "consume" => consume::run(&nodes, key).await,
        "subscribe" => subscribe::run(&nodes, key).await,
        "work" => work::run(&nodes, key).await,
        _ => Err(USAGE.into()),
    }
}
