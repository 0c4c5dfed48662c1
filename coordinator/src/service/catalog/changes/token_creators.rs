//! Who created a standalone token, directly or through other tokens.
//!
//! A token's creator has seen its secret, so a review counts the two as one party.

use std::collections::BTreeSet;

use tagma_core::catalog::accounts::{Accounts, Token};

/// The creators of the token with this ID. Empty for a session or a personal token.
pub(super) fn creators_of_token(accounts: &Accounts, id: &str) -> BTreeSet<String> {
    let token = accounts.tokens.get(id);
    let standalone = token.filter(|token| token.user().is_none());
    creators(accounts, Vec::from_iter(standalone))
}

/// The creators of every stored token that acts as `actor`. Empty unless that is `token:NAME`.
pub(super) fn creators_of_actor(accounts: &Accounts, actor: &str) -> BTreeSet<String> {
    creators(accounts, tokens_of(accounts, actor))
}

fn creators<'a>(accounts: &'a Accounts, mut pending: Vec<&'a Token>) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    while let Some(token) = pending.pop() {
        // Token names can be reused, so the chain of creators can form a cycle.
        if found.insert(token.created_by.clone()) {
            pending.extend(tokens_of(accounts, &token.created_by));
        }
    }
    found
}

/// The standalone tokens that act as `actor`. It includes expired and revoked ones, because the
/// tokens that they created stay valid.
fn tokens_of<'a>(accounts: &'a Accounts, actor: &str) -> Vec<&'a Token> {
    let Some(name) = actor.strip_prefix("token:") else {
        return Vec::new();
    };
    let tokens = accounts.tokens.values();
    Vec::from_iter(tokens.filter(|token| token.user().is_none() && token.name == name))
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        access::{Grant, Role},
        catalog::accounts::{SecretHash, TokenKind},
    };

    use super::*;

    #[test]
    fn creators_are_followed_through_tokens_and_reused_names() {
        let standalone = || TokenKind::Standalone(Grant::of(Role::Admin));
        let mut accounts = Accounts::default();
        for (id, name, kind, created_by) in [
            ("1", "ops", standalone(), "ann"),
            ("2", "ci", standalone(), "token:ops"),
            ("3", "ops", standalone(), "token:ci"),
            ("4", "ops", TokenKind::Personal("bo".to_owned()), "bo"),
        ] {
            let token = Token {
                name: name.to_owned(),
                secret: SecretHash(String::new()),
                kind,
                expires_at: 0,
                revoked_at: None,
                created_by: created_by.to_owned(),
                created_at: 0,
                trusted: false,
                ancestors: Vec::new(),
            };
            accounts.tokens.insert(id.to_owned(), token);
        }
        let by_id = |id: &str| Vec::from_iter(creators_of_token(&accounts, id));
        assert_eq!(by_id("1"), ["ann"]);
        assert_eq!(by_id("2"), ["ann", "token:ci", "token:ops"]);
        assert!(by_id("4").is_empty());
        assert!(creators_of_actor(&accounts, "token:ci").contains("ann"));
        assert!(creators_of_actor(&accounts, "ci").is_empty());
    }
}
