//! The nonce alone tells whose object it is.

use anyhow::Result;
use tagma_core::ErrorKind;

use super::site::{Object, Site};

/// An object under the key that carries another nonce, however alike it is, is not ours.
#[tokio::test]
async fn a_wrong_nonce_is_no_success() -> Result<()> {
    let site = Site::new()?;
    let (first, second) = (Object::new("the same"), Object::new("the same"));
    site.create(&first).await?;
    let error = site.create(&second).await.expect_err("not ours");
    assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error:?}");
    site.holds(&first).await
}
