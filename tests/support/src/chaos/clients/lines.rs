//! The connections to the coordinators, and the classification of call outcomes.

use std::error::Error as _;
use std::future::Future;
use std::time::Duration;

use anyhow::Result;
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_core::ErrorKind;
use tagma_proto::channel::{GrpcChannel, boxed};
use tagma_proto::{RemoteError, from_status};
use tokio::time::timeout;
use tonic::transport::Endpoint;
use tonic::{Code, Response, Status};

/// The timeout of a call, after which its outcome is unknown.
const CALL_TIMEOUT: Duration = Duration::from_secs(4);

/// A gRPC channel to each coordinator.
#[derive(Debug, Clone)]
pub(in crate::chaos) struct Lines {
    channels: Vec<GrpcChannel>,
}

/// The outcome of a call.
#[derive(Debug)]
pub(in crate::chaos) enum Outcome<T> {
    /// It succeeded.
    Answer(T),
    /// It was rejected with an error that is not transient.
    Refused(RemoteError),
    /// Its outcome is unknown, after a timeout or a transient error. The string gives the reason.
    Nothing(String),
}

impl<T> Outcome<T> {
    /// The response, if the call succeeded.
    pub(in crate::chaos) fn answer(self) -> Option<T> {
        match self {
            Self::Answer(answer) => Some(answer),
            Self::Refused(_) | Self::Nothing(_) => None,
        }
    }

    /// A readable description of the outcome.
    pub(in crate::chaos) fn said(&self) -> String {
        match self {
            Self::Answer(_) => "done".to_owned(),
            Self::Refused(error) => format!("{}: {error}", error.kind),
            Self::Nothing(why) => why.clone(),
        }
    }
}

impl Lines {
    /// Creates lazily connected channels to the comma-separated addresses. Needs a Tokio runtime.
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

    /// The ID of a random coordinator.
    pub(in crate::chaos) fn draw(&self, random: &mut StdRng) -> u64 {
        random.random_range(1..=self.count())
    }

    /// The channel to a random coordinator.
    pub(in crate::chaos) fn any(&self, random: &mut StdRng) -> GrpcChannel {
        self.to(self.draw(random))
    }

    /// How many coordinators there are.
    pub(in crate::chaos) fn count(&self) -> u64 {
        self.channels.len() as u64
    }

    /// The channel to coordinator `id`, counting from 1. Larger IDs wrap around.
    pub(in crate::chaos) fn to(&self, id: u64) -> GrpcChannel {
        let place = usize::try_from(id).unwrap_or(1).saturating_sub(1);
        self.channels[place % self.channels.len()].clone()
    }
}

/// Awaits a call with a timeout, and classifies its outcome.
pub(in crate::chaos) async fn call<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Outcome<T> {
    match timeout(CALL_TIMEOUT, call).await {
        Ok(Ok(response)) => Outcome::Answer(response.into_inner()),
        Ok(Err(status)) if passes(&status) => {
            Outcome::Nothing(format!("{:?}: {}", status.code(), status.message()))
        }
        Ok(Err(status)) => Outcome::Refused(from_status(&status)),
        Err(_) => Outcome::Nothing(format!("nothing within {CALL_TIMEOUT:?}")),
    }
}

/// Whether an error is transient, as when a process or a connection is down.
fn passes(status: &Status) -> bool {
    // These codes are transient only if this client's own transport raised them, not the server.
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
        let told = |kind| to_status(&RemoteError::new(kind, String::new()));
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
