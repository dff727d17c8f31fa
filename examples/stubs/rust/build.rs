//! Generates the stubs. It needs `protoc` on the PATH.

const PROTO: &str = "../../../proto";

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed={PROTO}");
    let services = ["group", "job", "pubsub", "stream"].map(|name| format!("{PROTO}/slotcast/v1/{name}_service.proto"));
    tonic_prost_build::configure()
        .build_server(false)
        .compile_protos(&services, &[PROTO.into()])
}
