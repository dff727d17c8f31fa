//! Prints a stream's entries as a consumer of the group `printers`.

use std::collections::BTreeMap;

use tokio::sync::mpsc::unbounded_channel;
use tokio_stream::wrappers::UnboundedReceiverStream;
use uuid::Uuid;

use crate::retry::{FRAME_BYTES_MAX, Failure, HEARTBEAT, at_leader, next_frame};
use crate::v1::consume_ended::Reason;
use crate::v1::consume_settled::Outcome;
use crate::v1::group_service_client::GroupServiceClient;
use crate::v1::{ConsumeAck, ConsumeCredit, ConsumeOpen, ConsumeRequest, ConsumeStream};

const CREDIT: u64 = 100;

pub async fn run(nodes: &[&str], key: &str) -> Result<(), String> {
    let opening = ConsumeOpen {
        group: "printers".into(),
        consumer: format!("stub-{}", Uuid::new_v4()).into(),
        create_from: Some("0".into()),
        // The consumer takes over the entries of those that have died.
        claim_min_idle: Some(prost_types::Duration { seconds: 60, nanos: 0 }),
        heartbeat: Some(HEARTBEAT),
        ..Default::default()
    };
    let mut stream = ConsumeStream {
        key: key.into(),
        ..Default::default()
    };
    // The acks are repeated until the node has settled them.
    let mut acks: BTreeMap<u64, ConsumeAck> = BTreeMap::new();
    let mut tag = 0;

    at_leader(nodes, async |channel| {
        let (outbox, requests) = unbounded_channel();
        // A send fails only if the call has ended, which `next_frame` reports.
        _ = outbox.send(ConsumeRequest {
            open: Some(opening.clone()),
            add: vec![stream.clone()],
            ..acking(acks.values().cloned().collect(), CREDIT)
        });
        let mut groups = GroupServiceClient::new(channel).max_decoding_message_size(FRAME_BYTES_MAX);
        let mut call = groups
            .consume(UnboundedReceiverStream::new(requests))
            .await?
            .into_inner();
        loop {
            let frame = next_frame(&mut call).await?;
            for batch in frame.entries {
                let mut ids = Vec::new();
                for entry in batch.entries.into_iter().filter_map(|each| each.entry) {
                    let values: Vec<_> = entry
                        .fields
                        .iter()
                        .map(|field| String::from_utf8_lossy(&field.value))
                        .collect();
                    println!("{}", values.join(" "));
                    ids.push(entry.id);
                }
                stream.resume_token = batch.resume_token;
                if !ids.is_empty() {
                    tag += 1;
                    let ack = ConsumeAck {
                        tag,
                        key: key.into(),
                        ids,
                        ..Default::default()
                    };
                    _ = outbox.send(acking(vec![ack.clone()], ack.ids.len() as u64));
                    acks.insert(tag, ack);
                }
            }
            for settled in frame.settled {
                match settled.outcome {
                    Some(Outcome::Redirect(redirect)) => return Err(Failure::Redirect(redirect.text)),
                    Some(Outcome::Error(error)) => return Err(error.into()),
                    _ => acks.remove(&settled.tag),
                };
            }
            match frame.ended.into_iter().find_map(|ended| ended.reason) {
                Some(Reason::Redirect(redirect)) => return Err(Failure::Redirect(redirect.text)),
                Some(Reason::Error(error)) => return Err(error.into()),
                None => {}
            }
        }
    })
    .await
}

/// Returns a frame with these acks, and with credit for so many more entries.
fn acking(acks: Vec<ConsumeAck>, entries: u64) -> ConsumeRequest {
    ConsumeRequest {
        acks,
        credit: Some(ConsumeCredit { entries, bytes: 0 }),
        ..Default::default()
    }
}
