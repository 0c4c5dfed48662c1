//! Rules of identifier types that change: told before, done by a job, as if they had always held.

mod crashes;
mod hashed;
mod hashed_privacy;
mod known;
mod preview;
mod random;
