//! Rows of people whom nobody knows, sent one after the other.

use tagma_client::{Connection, Failure};
use tagma_core::schema::Name;
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, OpenProducerResponse, Row, Value, WriteRequest, value::Kind,
};
use tagma_store::Nonce;

/// Sends rows with nothing but the identifier of a new person.
pub(super) struct Newcomers<'a> {
    connection: &'a Connection,
    table: &'a Name,
    /// The column of the identifier.
    id: &'a Name,
    producer: OpenProducerResponse,
    /// Part of all identifiers, so that nobody is known.
    run: Nonce,
    /// Rows that were acknowledged.
    sent: u64,
}

impl<'a> Newcomers<'a> {
    /// Announces them.
    ///
    /// # Errors
    /// As for every call.
    pub(super) async fn open(
        connection: &'a Connection,
        table: &'a Name,
        id: &'a Name,
    ) -> Result<Self, Failure> {
        let opened = OpenProducerRequest::default();
        Ok(Self {
            connection,
            table,
            id,
            producer: connection.open_producer(opened).await?,
            run: Nonce::random(),
            sent: 0,
        })
    }

    /// Sends the next one until it is acknowledged.
    ///
    /// # Errors
    /// As for every call; Invalid where a row makes no person.
    pub(super) async fn send(&mut self) -> Result<(), Failure> {
        let number = self.sent + 1;
        let person = Value {
            kind: Some(Kind::TextValue(format!("bench-{}-{number}", self.run))),
        };
        let row = Row {
            values: [(self.id.to_string(), person)].into_iter().collect(),
        };
        let write = WriteRequest {
            producer: self.producer.producer,
            epoch: self.producer.epoch,
            sequence: number,
            table: self.table.to_string(),
            first_row: number,
            rows: vec![row],
            ..WriteRequest::default()
        };
        let taken = self.connection.write(write).await?;
        if (taken.rows, taken.created) != (1, 1) {
            let (table, id) = (self.table, self.id);
            let message =
                format!("a row of `{table}` with only `{id}` set does not create a person");
            return Err(Failure::invalid(message));
        }
        self.sent = number;
        Ok(())
    }

    /// How many were acknowledged.
    pub(super) fn sent(&self) -> u64 {
        self.sent
    }
}
