//! Appends each line of the input to a stream, once.

use std::time::{Duration, Instant};

use tokio::io::{AsyncBufReadExt, BufReader, stdin};
use uuid::Uuid;

use crate::retry::{Failure, at_leader};
use crate::v1::stream_service_client::StreamServiceClient;
use crate::v1::{Field, Producer, StreamServiceAppendRequest};

/// A shard may forget a producer after this time.
const REPEAT_MAX: Duration = Duration::from_mins(10);

pub async fn run(nodes: &[&str], key: &str) -> Result<(), String> {
    let mut lines = BufReader::new(stdin()).split(b'\n');
    let mut mark = Producer {
        producer_id: format!("stub-{}", Uuid::new_v4()),
        epoch: 0,
        sequence: 1,
    };
    let mut unanswered: Option<(Vec<u8>, Instant)> = None;

    at_leader(nodes, async |channel| {
        let mut streams = StreamServiceClient::new(channel);
        loop {
            if unanswered.is_none() {
                let line = lines
                    .next_segment()
                    .await
                    .map_err(|error| Failure::Fatal(error.to_string()))?;
                unanswered = line.map(|line| (line, Instant::now()));
            }
            let Some((line, since)) = &unanswered else {
                return Ok(());
            };
            if since.elapsed() > REPEAT_MAX {
                return Err(Failure::Fatal(format!(
                    "line {} may or may not be stored",
                    mark.sequence
                )));
            }
            let request = StreamServiceAppendRequest {
                key: key.into(),
                fields: vec![Field {
                    name: "line".into(),
                    value: line.clone(),
                }],
                // A repetition has the same mark, so the shard stores the line once.
                producer: Some(mark.clone()),
                ..Default::default()
            };
            streams.append(request).await?;
            unanswered = None;
            mark.sequence += 1;
        }
    })
    .await
}
