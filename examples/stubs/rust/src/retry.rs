//! The loop that finds a key's leader, and the rules for what it repeats.

use std::time::Duration;

use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status, Streaming};

use crate::v1;

pub const HEARTBEAT: prost_types::Duration = prost_types::Duration { seconds: 2, nanos: 0 };
/// A frame may be larger than the 4 MiB that tonic accepts by default.
pub const FRAME_BYTES_MAX: usize = 33 << 20;
/// After this time, which is more than two heartbeats, a node counts as lost.
pub const SILENCE: Duration = Duration::from_secs(5);

pub enum Failure {
    /// The call belongs at another node. The text looks like `MOVED 105 127.0.0.1:7102`.
    Redirect(String),
    /// The call has to be repeated at any node.
    Again,
    /// A repetition would fail in the same way.
    Fatal(String),
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        let trailer = |name| status.metadata().get(name)?.to_str().ok();
        // INDOUBT is UNKNOWN. A status without `slotcast-code` comes from a broken connection or from a proxy.
        let passes = matches!(
            status.code(),
            Code::Unavailable | Code::ResourceExhausted | Code::Unknown
        );
        match trailer("slotcast-redirect") {
            Some(text) => Self::Redirect(text.into()),
            None if passes || trailer("slotcast-code").is_none() => Self::Again,
            None => Self::Fatal(status.message().into()),
        }
    }
}

impl From<v1::Error> for Failure {
    fn from(error: v1::Error) -> Self {
        if error.retry_delay.is_some() || error.code == "INDOUBT" {
            Self::Again
        } else {
            Self::Fatal(error.text)
        }
    }
}

/// Repeats `attempt` until it succeeds or fails for good: where a redirect says, or else at the next of `nodes`.
pub async fn at_leader(
    nodes: &[&str],
    mut attempt: impl AsyncFnMut(Channel) -> Result<(), Failure>,
) -> Result<(), String> {
    let mut others = nodes.iter().copied().cycle();
    let mut redirect = String::new();
    loop {
        let address = redirect.split(' ').nth(2).or_else(|| others.next()).ok_or("no nodes")?;
        let endpoint =
            Endpoint::from_shared(format!("http://{address}")).map_err(|_| format!("bad address {address}"))?;
        redirect = match attempt(endpoint.connect_timeout(SILENCE).timeout(SILENCE).connect_lazy()).await {
            Ok(()) => return Ok(()),
            Err(Failure::Fatal(text)) => return Err(text),
            Err(Failure::Redirect(text)) => text,
            Err(Failure::Again) => String::new(),
        };
        // The nodes name a dead leader until they have elected another.
        sleep(Duration::from_millis(100)).await;
    }
}

/// Returns the next frame of a streaming call, unless the call ends or its node is silent.
pub async fn next_frame<Frame>(call: &mut Streaming<Frame>) -> Result<Frame, Failure> {
    let frame = timeout(SILENCE, call.message()).await.map_err(|_| Failure::Again)?;
    frame?.ok_or(Failure::Again)
}
