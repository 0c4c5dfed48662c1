//! Passwords: Argon2id on blocking threads, with a concurrency limit and login throttling.

use std::{fmt, net::IpAddr, sync::Arc, time::Instant};

use argon2::{
    Argon2,
    password_hash::{PasswordHasher, PasswordVerifier},
};
use parking_lot::Mutex;
use rand::distr::{Alphanumeric, SampleString};
use tagma_core::{catalog::accounts::SecretHash, message};
use tokio::{sync::Semaphore, task::spawn_blocking};

use crate::{
    error::AuthError,
    throttle::{LoginThrottle, Subject},
};

const CHARACTERS_MIN: usize = 12;
const BYTES_MAX: usize = 1024;
const GENERATED_CHARACTERS: usize = 24;

/// Hashes that run concurrently. Each uses one core and 19 MiB.
const RUNNING_MAX: usize = 2;

/// Hashes that run or wait.
const ADMITTED_MAX: usize = 64;

/// A password in plain text. `Debug` does not print it.
#[derive(Clone)]
pub struct Password(String);

impl Password {
    /// Wraps a password without validating it.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// A random password of about 140 bits.
    pub fn generate() -> Self {
        Self(Alphanumeric.sample_string(&mut rand::rng(), GENERATED_CHARACTERS))
    }

    /// The plain text.
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Checks the rules for a new password.
    ///
    /// # Errors
    /// `PasswordLength` if it is too short or too long.
    pub fn check(&self) -> Result<(), AuthError> {
        if self.0.chars().count() >= CHARACTERS_MIN && self.0.len() <= BYTES_MAX {
            return Ok(());
        }
        Err(AuthError::PasswordLength(message!(
            "password_length",
            "a password must have at least {minimum} characters and at most {limit} bytes",
            minimum = CHARACTERS_MIN,
            limit = BYTES_MAX
        )))
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(redacted)")
    }
}

/// A password that a client presents.
#[derive(Debug, Clone)]
pub struct LoginAttempt {
    /// The user name, in lower case.
    pub user: String,
    /// The password.
    pub password: Password,
    /// The client's address, if known.
    pub address: Option<IpAddr>,
}

/// Hashes and verifies passwords.
#[derive(Debug)]
pub struct Passwords {
    admitted: Semaphore,
    running: Arc<Semaphore>,
    throttle: Arc<Mutex<LoginThrottle>>,
}

impl Default for Passwords {
    fn default() -> Self {
        Self {
            admitted: Semaphore::new(ADMITTED_MAX),
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            throttle: Arc::default(),
        }
    }
}

impl Passwords {
    /// Validates a new password and hashes it with a random salt.
    ///
    /// # Errors
    /// `PasswordLength`, `Busy`.
    #[tagma_macros::boxed]
    pub async fn hash(&self, password: Password) -> Result<SecretHash, AuthError> {
        password.check()?;
        self.run(move || salted_hash(&password)).await
    }

    /// Verifies an attempt against the user's hash. An unknown user (`None`) takes the same time,
    /// gets the same error and is throttled in the same way.
    ///
    /// # Errors
    /// `Invalid`, `Throttled`, `Busy`.
    #[tagma_macros::boxed]
    pub async fn verify(
        &self,
        attempt: LoginAttempt,
        stored: Option<SecretHash>,
    ) -> Result<SecretHash, AuthError> {
        let mut subjects = vec![Subject::user(&attempt.user)];
        subjects.extend(attempt.address.map(Subject::address));
        check_throttle(&self.throttle, &subjects)?;
        let throttle = Arc::clone(&self.throttle);
        // The second check and the count run under the permit, so neither parallel attempts nor
        // cancelled requests get around the limit.
        self.run(move || {
            check_throttle(&throttle, &subjects)?;
            match stored {
                Some(hash) if is_match(&attempt.password, &hash) => return Ok(hash),
                Some(_) => {}
                None => drop(std::hint::black_box(salted_hash(&attempt.password))),
            }
            throttle.lock().record_failure(&subjects, Instant::now());
            Err(AuthError::Invalid("wrong user name or password"))
        })
        .await
    }

    /// Applies the limit of a client address to a sign-in that has no password.
    ///
    /// # Errors
    /// `Throttled`.
    pub fn check_address(&self, address: Option<IpAddr>) -> Result<(), AuthError> {
        check_throttle(&self.throttle, address.map(Subject::address).as_slice())
    }

    /// Counts a failure of such a sign-in.
    pub fn record_failure(&self, address: Option<IpAddr>) {
        let subject = address.map(Subject::address);
        self.throttle
            .lock()
            .record_failure(subject.as_slice(), Instant::now());
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, AuthError> + Send + 'static,
    ) -> Result<T, AuthError> {
        let _admitted = self.admitted.try_acquire().map_err(|_| AuthError::Busy)?;
        let permit = Arc::clone(&self.running).acquire_owned().await;
        let task = spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        task.await.map_err(|error| hashing_failed(&error))?
    }
}

fn check_throttle(throttle: &Mutex<LoginThrottle>, subjects: &[Subject]) -> Result<(), AuthError> {
    let delay = throttle.lock().delay(subjects, Instant::now());
    delay.map_or(Ok(()), |delay| Err(AuthError::Throttled(delay)))
}

/// Uses Argon2id with 19 MiB, two passes and one lane. The hash records these parameters.
fn salted_hash(password: &Password) -> Result<SecretHash, AuthError> {
    let salt: [u8; 16] = rand::random();
    let hash = Argon2::default().hash_password_with_salt(password.0.as_bytes(), &salt);
    let hash = hash.map_err(|error| hashing_failed(&error))?;
    Ok(SecretHash(hash.to_string()))
}

fn is_match(password: &Password, hash: &SecretHash) -> bool {
    let verified = Argon2::default().verify_password(password.0.as_bytes(), hash.0.as_str());
    verified.is_ok()
}

fn hashing_failed(error: &impl fmt::Display) -> AuthError {
    AuthError::Internal(format!("cannot hash the password: {error}"))
}

#[cfg(test)]
mod tests {
    use tokio::task::JoinSet;

    use super::*;

    const RIGHT: &str = "correct horse battery";

    fn attempt(user: &str, password: &str) -> LoginAttempt {
        LoginAttempt {
            user: user.to_owned(),
            password: Password::new(password),
            address: None,
        }
    }

    #[tokio::test]
    async fn only_the_right_password_matches_a_salted_hash() {
        let passwords = Passwords::default();
        let hash = passwords.hash(Password::new(RIGHT)).await.expect("valid");
        assert!(hash.0.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"));
        assert_ne!(
            Ok(&hash),
            passwords.hash(Password::new(RIGHT)).await.as_ref()
        );
        let verify = |user, password, hash| passwords.verify(attempt(user, password), hash);
        assert!(verify("ann", RIGHT, Some(hash.clone())).await.is_ok());
        let wrong = verify("ann", "wrong", Some(hash)).await;
        std::assert_matches!(wrong, Err(AuthError::Invalid(_)));
        assert_eq!(verify("bob", RIGHT, None).await, wrong);
    }

    #[test]
    fn a_new_password_has_a_minimum_and_a_maximum_length() {
        assert!(Password::generate().check().is_ok());
        assert!(Password::new("密".repeat(12)).check().is_ok());
        assert!(Password::new("密".repeat(11)).check().is_err());
        assert!(Password::new("a".repeat(1025)).check().is_err());
        assert!(!format!("{:?}", attempt("ann", RIGHT)).contains(RIGHT));
    }

    #[tokio::test]
    async fn parallel_guesses_are_throttled() {
        let passwords = Arc::new(Passwords::default());
        let mut guesses = JoinSet::new();
        for _ in 0..30 {
            let passwords = Arc::clone(&passwords);
            guesses.spawn(async move { passwords.verify(attempt("ann", "guess"), None).await });
        }
        let results = guesses.join_all().await;
        let is_tried = |result: &&Result<_, _>| !matches!(result, Err(AuthError::Throttled(_)));
        let tried = results.iter().filter(is_tried).count();
        assert!((5..5 + RUNNING_MAX).contains(&tried), "{tried}");
    }
}
