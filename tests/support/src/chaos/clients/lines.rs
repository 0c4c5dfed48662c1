//! Calls to coordinators, and what became of them.

use std::error::Error as _;
use std::future::Future;
use std::time::Duration;

use anyhow::Result;
use rand::Rng;
use rand::rngs::StdRng;
use tagma_core::ErrorKind;
use tagma_proto::channel::{GrpcChannel, boxed};
use tagma_proto::{RemoteError, from_status};
use tokio::time::timeout;
use tonic::transport::Endpoint;
use tonic::{Code, Response, Status};

/// How long a call may take; after that nobody knows what became of it.
const PATIENCE: Duration = Duration::from_secs(4);

/// A line to each coordinator.
#[derive(Debug, Clone)]
pub(in crate::chaos) struct Lines {
    channels: Vec<GrpcChannel>,
}

/// What became of a call.
#[derive(Debug)]
pub(in crate::chaos) enum Told<T> {
    /// It was done.
    Answer(T),
    /// It was refused for a reason that no fault explains.
    Refused(RemoteError),
    /// It may have been done or not: nobody answered, or somebody who could not know. The reason.
    Nothing(String),
}

impl<T> Told<T> {
    /// The answer, if there is one.
    pub(in crate::chaos) fn answer(self) -> Option<T> {
        match self {
            Self::Answer(answer) => Some(answer),
            Self::Refused(_) | Self::Nothing(_) => None,
        }
    }

    /// For people.
    pub(in crate::chaos) fn said(&self) -> String {
        match self {
            Self::Answer(_) => "done".to_owned(),
            Self::Refused(error) => format!("{}: {error}", error.kind),
            Self::Nothing(why) => why.clone(),
        }
    }
}

impl Lines {
    /// To the comma-separated addresses; connects when it is first used. Needs a runtime.
    pub(in crate::chaos) fn open(addresses: &str) -> Result<Self> {
        let open = |address: &str| -> Result<GrpcChannel> {
            let endpoint = Endpoint::from_shared(address.to_owned())?
                .connect_timeout(Duration::from_secs(1))
                .http2_keep_alive_interval(Duration::from_secs(2))
                .keep_alive_timeout(Duration::from_secs(2))
                .keep_alive_while_idle(true);
            Ok(boxed(endpoint.connect_lazy()))
        };
        let channels = addresses.split(',').map(open);
        Ok(Self {
            channels: channels.collect::<Result<_>>()?,
        })
    }

    /// Any coordinator.
    pub(in crate::chaos) fn draw(&self, random: &mut StdRng) -> u64 {
        random.random_range(1..=self.count())
    }

    /// To any of them.
    pub(in crate::chaos) fn any(&self, random: &mut StdRng) -> GrpcChannel {
        self.to(self.draw(random))
    }

    /// How many coordinators there are.
    pub(in crate::chaos) fn count(&self) -> u64 {
        self.channels.len() as u64
    }

    /// To coordinator `id`, from 1.
    pub(in crate::chaos) fn to(&self, id: u64) -> GrpcChannel {
        let place = usize::try_from(id).unwrap_or(1).saturating_sub(1);
        self.channels[place % self.channels.len()].clone()
    }
}

/// Waits for a call.
pub(in crate::chaos) async fn call<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Told<T> {
    match timeout(PATIENCE, call).await {
        Ok(Ok(response)) => Told::Answer(response.into_inner()),
        Ok(Err(status)) if passes(&status) => {
            Told::Nothing(format!("{:?}: {}", status.code(), status.message()))
        }
        Ok(Err(status)) => Told::Refused(from_status(&status)),
        Err(_) => Told::Nothing(format!("nothing within {PATIENCE:?}")),
    }
}

/// Whether an error comes of a process or a line that is not there.
fn passes(status: &Status) -> bool {
    // Of this client's own line, which broke: whoever answers has to say more.
    let broken = [Code::Unknown, Code::Internal, Code::Cancelled];
    if status.source().is_some() && broken.contains(&status.code()) {
        return true;
    }
    matches!(
        from_status(status).kind,
        ErrorKind::Unavailable | ErrorKind::Timeout | ErrorKind::NotLeader | ErrorKind::Exhausted
    )
}

#[cfg(test)]
mod tests {
    use tagma_proto::to_status;

    use super::*;

    #[test]
    fn broken_lines_pass_and_refusals_stay() {
        let told = |kind| {
            to_status(&RemoteError {
                kind,
                message: String::new(),
                leader_address: None,
                retry_after_ms: None,
                reason: None,
                diagnostic: None,
            })
        };
        let broken = |mut status: Status| {
            status.set_source(std::sync::Arc::new(std::io::Error::other("reset")));
            status
        };
        assert!(!passes(&Status::unknown("of a line between two others")));
        for passing in [
            broken(Status::unknown("transport error")),
            broken(Status::internal("h2 protocol error")),
            Status::unavailable("connection refused"),
            told(ErrorKind::NotLeader),
        ] {
            assert!(passes(&passing), "{passing:?}");
        }
        for refusal in [ErrorKind::Conflict, ErrorKind::Internal, ErrorKind::Corrupt] {
            assert!(!passes(&told(refusal)), "{refusal:?}");
        }
    }
}
