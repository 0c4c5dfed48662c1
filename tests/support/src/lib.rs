//! What Tagma's test programs share: the oracle, random data to query it about, real server
//! processes, fault injection, and the reports of random tests.

pub mod chaos;
pub mod findings;
pub mod generate;
pub mod harness;
pub mod oracle;
