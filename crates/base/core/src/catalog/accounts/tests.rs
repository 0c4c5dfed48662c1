//! The invariants of users and tokens, and their stored bytes.

use super::apply::{ENDED_TOKEN_RETENTION_MICROS, TOKENS_PER_USER_MAX};
use super::*;
use crate::{
    access::{Grant, Permission, Role},
    catalog::{Outcome, codec},
    error::ErrorKind,
};

const EXPIRY: i64 = 1_000;

fn hash(text: &str) -> SecretHash {
    SecretHash(text.to_owned())
}

fn scoped(scope: &str) -> Grant {
    Grant {
        scope: Some(scope.to_owned()),
        ..Grant::of(Role::Staff)
    }
}

fn create_user(name: &str, grant: Grant) -> AccountChange {
    let user = User {
        password: hash("pw"),
        grant,
        disabled: false,
        created_by: "x".to_owned(),
        created_at: 1,
        wecom_user_id: String::new(),
    };
    AccountChange::CreateUser {
        name: name.to_owned(),
        user: Box::new(user),
    }
}

/// Creates a token whose name is its ID without a final `2`. For a session, the verified password
/// hash is `pw`.
fn create_token(id: &str, kind: TokenKind, created_at: i64) -> AccountChange {
    let token = Token {
        name: id.trim_end_matches('2').to_owned(),
        secret: hash("sh"),
        kind,
        expires_at: EXPIRY,
        revoked_at: None,
        created_by: "x".to_owned(),
        created_at,
        trusted: false,
        ancestors: Vec::new(),
    };
    AccountChange::CreateToken {
        id: id.to_owned(),
        verified: token.is_session().then(|| hash("pw")),
        token: Box::new(token),
    }
}

fn session(id: &str) -> AccountChange {
    create_token(id, TokenKind::Session("ann".to_owned()), 1)
}

fn personal(id: &str) -> AccountChange {
    create_token(id, TokenKind::Personal("ann".to_owned()), 1)
}

fn update(name: &str, edit: impl FnOnce(&mut UserUpdate)) -> AccountChange {
    let mut update = UserUpdate {
        name: name.to_owned(),
        ..UserUpdate::default()
    };
    edit(&mut update);
    AccountChange::UpdateUser(Box::new(update))
}

fn regrant(name: &str, from: Role, to: Grant) -> AccountChange {
    let from = Grant::of(from);
    update(name, |update| update.grant = Some(GrantChange { from, to }))
}

fn delete(name: &str) -> AccountChange {
    let name = name.to_owned();
    AccountChange::DeleteUser { name }
}

fn revoke(id: &str) -> AccountChange {
    AccountChange::RevokeToken { id: id.to_owned() }
}

#[track_caller]
fn accept(accounts: &mut Accounts, changes: impl IntoIterator<Item = AccountChange>) {
    for change in changes {
        assert_eq!(accounts.apply(&change, 2), Outcome::Done, "{change:?}");
    }
}

#[track_caller]
fn reject(accounts: &mut Accounts, change: &AccountChange, kind: ErrorKind) {
    let before = accounts.clone();
    let Outcome::Refused(refusal) = accounts.apply(change, 2) else {
        panic!("accepted {change:?}");
    };
    assert_eq!(refusal.kind, kind, "{refusal}");
    assert_eq!(*accounts, before);
}

/// The admin `root` and the marketer `ann`.
fn two_users() -> Accounts {
    let mut accounts = Accounts::default();
    let users = [("root", Role::Admin), ("ann", Role::Marketer)];
    let users = users.map(|(name, role)| create_user(name, Grant::of(role)));
    accept(&mut accounts, users);
    accounts
}

fn active(accounts: &Accounts) -> Vec<&str> {
    let tokens = accounts.tokens.iter();
    let active = tokens.filter(|(_, token)| token.is_active(2));
    active.map(|(id, _)| id.as_str()).collect()
}

#[test]
fn user_names_are_valid_and_unique() {
    let mut accounts = two_users();
    let staff = |name: &str| create_user(name, Grant::of(Role::Staff));
    for name in ["", "Ann", "oidc:ann", "-a", "a b", &"a".repeat(65)] {
        reject(&mut accounts, &staff(name), ErrorKind::Invalid);
    }
    reject(&mut accounts, &staff("ann"), ErrorKind::AlreadyExists);
    reject(&mut accounts, &delete("bob"), ErrorKind::NotFound);
    accept(&mut accounts, [staff("li.na@example.com")]);
}

#[test]
fn a_wecom_employee_has_one_user_and_relinking_ends_its_sessions() {
    let link = |name, id: &str| update(name, |one| one.wecom_user_id = Some(id.to_owned()));
    let mut accounts = two_users();
    accept(&mut accounts, [link("ann", "w1"), session("s")]);
    reject(&mut accounts, &link("root", "w1"), ErrorKind::AlreadyExists);
    reject(&mut accounts, &link("root", "w 2"), ErrorKind::Invalid);
    accept(&mut accounts, [link("ann", "w1")]);
    assert_eq!(active(&accounts), ["s"]);
    accept(&mut accounts, [link("ann", ""), link("root", "w1")]);
    assert!(active(&accounts).is_empty());
}

#[test]
fn the_last_admin_is_protected() {
    let limited = Grant {
        deny: [Permission::ManageAccess].into(),
        ..Grant::of(Role::Admin)
    };
    let with_scope = Grant {
        role: Role::Admin,
        ..scoped("vip")
    };
    for change in [
        delete("root"),
        update("root", |update| update.disabled = Some(true)),
        regrant("root", Role::Admin, Grant::of(Role::Engineer)),
        regrant("root", Role::Admin, limited),
        regrant("root", Role::Admin, with_scope),
    ] {
        let mut accounts = two_users();
        reject(&mut accounts, &change, ErrorKind::Conflict);
        let promote = regrant("ann", Role::Marketer, Grant::of(Role::Admin));
        accept(&mut accounts, [promote, change]);
    }
}

#[test]
fn a_stale_grant_change_is_rejected() {
    let stale = regrant("ann", Role::Staff, Grant::of(Role::Engineer));
    reject(&mut two_users(), &stale, ErrorKind::Conflict);
}

#[test]
fn a_password_change_ends_other_sessions_and_logins_in_flight() {
    let mut accounts = two_users();
    let change = update("ann", |update| {
        update.password = Some(hash("new"));
        update.verified = Some(hash("pw"));
        update.keep_session = Some("a".to_owned());
    });
    let tokens = [session("a"), session("b"), personal("c")];
    accept(&mut accounts, tokens.into_iter().chain([change.clone()]));
    assert_eq!(active(&accounts), ["a", "c"]);
    reject(&mut accounts, &session("d"), ErrorKind::Conflict);
    reject(&mut accounts, &change, ErrorKind::Conflict);
}

#[test]
fn disabling_ends_sessions_and_deleting_ends_all_tokens() {
    let mut accounts = two_users();
    let disable = update("ann", |update| update.disabled = Some(true));
    accept(&mut accounts, [session("a"), personal("b"), disable]);
    assert_eq!(active(&accounts), ["b"]);
    reject(&mut accounts, &personal("c"), ErrorKind::Conflict);
    let again = create_user("ann", Grant::of(Role::Admin));
    accept(&mut accounts, [delete("ann"), again]);
    assert!(active(&accounts).is_empty());
}

#[test]
fn a_token_name_is_free_again_after_revocation() {
    let mut accounts = two_users();
    accept(&mut accounts, [personal("ci")]);
    reject(&mut accounts, &personal("ci2"), ErrorKind::AlreadyExists);
    reject(&mut accounts, &revoke("ci2"), ErrorKind::NotFound);
    accept(&mut accounts, [revoke("ci"), revoke("ci"), personal("ci2")]);
}

#[test]
fn tokens_per_user_are_bounded() {
    let mut accounts = two_users();
    for (created_at, n) in (0..).zip(0..=TOKENS_PER_USER_MAX) {
        let kind = TokenKind::Session("ann".to_owned());
        let login = create_token(&format!("s{n}"), kind, created_at);
        accept(&mut accounts, [login]);
    }
    assert_eq!(accounts.tokens.len(), TOKENS_PER_USER_MAX);
    assert!(!accounts.tokens.contains_key("s0"));
    accept(&mut accounts, [revoke("s50"), session("next")]);
    assert!(accounts.tokens.contains_key("s1") && !accounts.tokens.contains_key("s50"));

    let tokens = (0..TOKENS_PER_USER_MAX).map(|n| personal(&format!("{n}p")));
    accept(&mut accounts, tokens);
    reject(&mut accounts, &personal("more"), ErrorKind::Conflict);
    accept(&mut accounts, [revoke("7p"), personal("more")]);
    assert_eq!(accounts.tokens.len(), 2 * TOKENS_PER_USER_MAX);
}

#[test]
fn ended_tokens_are_pruned_after_the_retention() {
    let mut accounts = two_users();
    accept(&mut accounts, [personal("a"), personal("b"), revoke("a")]);
    for (after, left) in [(2, 2), (3, 1), (EXPIRY, 1), (EXPIRY + 1, 0)] {
        accounts.apply(&update("ann", |_| {}), ENDED_TOKEN_RETENTION_MICROS + after);
        assert_eq!(accounts.tokens.len(), left, "{after}");
    }
}

#[test]
fn scopes_come_from_users_and_unrevoked_tokens() {
    let mut accounts = two_users();
    let token = |id: &str| create_token(id, TokenKind::Standalone(scoped(id)), 1);
    let user = create_user("bob", scoped("north"));
    let changes = [user, token("east"), token("west"), revoke("west")];
    accept(&mut accounts, changes);
    assert_eq!(Vec::from_iter(accounts.scopes()), ["north", "east"]);
}

#[test]
fn debug_output_has_no_hashes() {
    let mut accounts = two_users();
    accept(&mut accounts, [session("a")]);
    let text = format!("{accounts:?} {:?}", session("b"));
    assert!(
        !text.contains("\"pw\"") && !text.contains("\"sh\""),
        "{text}"
    );
}

#[test]
fn golden_bytes_of_changes() {
    let golden: [(AccountChange, &[u8]); 5] = [
        (
            create_user("ann", scoped("vip")),
            b"\x01\x81\xaaCreateUser\x82\xa4name\xa3ann\xa4user\x85\xa8password\xa2pw\
              \xa5grant\x82\xa4role\xa5staff\xa5scope\xa3vip\xa8disabled\xc2\
              \xaacreated_by\xa1x\xaacreated_at\x01",
        ),
        (
            regrant("ann", Role::Staff, Grant::of(Role::Admin)),
            b"\x01\x81\xaaUpdateUser\x86\xa4name\xa3ann\xa5grant\x82\xa4from\x81\xa4role\xa5staff\
              \xa2to\x81\xa4role\xa5admin\xa8disabled\xc0\xa8password\xc0\xa8verified\xc0\
              \xackeep_session\xc0",
        ),
        (delete("ann"), b"\x01\x81\xaaDeleteUser\x81\xa4name\xa3ann"),
        (
            session("a"),
            b"\x01\x81\xabCreateToken\x83\xa2id\xa1a\xa5token\x87\xa4name\xa1a\xa6secret\xa2sh\
              \xa4kind\x81\xa7session\xa3ann\xaaexpires_at\xcd\x03\xe8\xaarevoked_at\xc0\
              \xaacreated_by\xa1x\xaacreated_at\x01\xa8verified\xa2pw",
        ),
        (revoke("a"), b"\x01\x81\xabRevokeToken\x81\xa2id\xa1a"),
    ];
    for (change, bytes) in golden {
        assert_eq!(codec::encode(&change), bytes, "{change:?}");
        let decoded: AccountChange = codec::decode(bytes, "change").expect("stored bytes");
        assert_eq!(decoded, change);
    }
}

#[test]
fn golden_bytes_of_the_state() {
    let empty: &[u8] = b"\x01\x82\xa5users\x80\xa6tokens\x80";
    assert_eq!(codec::encode(&Accounts::default()), empty);
    let kinds = [
        TokenKind::Personal("ann".to_owned()),
        TokenKind::Standalone(Grant::of(Role::Staff)),
    ];
    let golden: &[u8] = b"\x01\x92\x81\xa8personal\xa3ann\x81\xaastandalone\x81\xa4role\xa5staff";
    assert_eq!(codec::encode(&kinds), golden);
}

#[test]
fn golden_bytes_of_oidc_users() {
    let (grant, rule) = (scoped("vip"), "r".to_owned());
    let user = Box::new(OidcUser {
        access: OidcAccess::Granted { grant, rule },
        confirmed_at: 1,
        expires_at: 2,
    });
    let name = "ann".to_owned();
    let changes = [
        OidcChange::StartGrace { ends_at: 3 },
        OidcChange::Record { name, user },
    ];
    let changes = changes.map(AccountChange::Oidc);
    let user: &[u8] = b"\x83\xa6access\x81\xa7granted\x82\xa5grant\x82\xa4role\xa5staff\
        \xa5scope\xa3vip\xa4rule\xa1r\xacconfirmed_at\x01\xaaexpires_at\x02";
    let log: &[u8] = b"\x01\x92\x81\xa4Oidc\x81\xaaStartGrace\x81\xa7ends_at\x03\
        \x81\xa4Oidc\x81\xa6Record\x82\xa4name\xa3ann\xa4user";
    assert_eq!(codec::encode(&changes), [log, user].concat());

    let mut accounts = Accounts::default();
    for change in &changes {
        assert_eq!(accounts.apply(change, 1), Outcome::Done);
    }
    let start: &[u8] = b"\x01\x83\xa5users\x80\xa6tokens\x80\xa4oidc\x82\xa5users\x81\xa3ann";
    let state = [start, user, b"\xadgrace_ends_at\x03"].concat();
    assert_eq!(codec::encode(&accounts), state);
    let without = codec::encode(&[OidcAccess::Denied, OidcAccess::Deleted]);
    assert_eq!(without, b"\x01\x92\xa6denied\xa7deleted");
}
