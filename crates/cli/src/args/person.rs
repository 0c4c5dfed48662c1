//! A person as a flag: `type:value` or `oneid:N`.

use tagma_client::{Connection, Failure};
use tagma_core::{id::OneId, schema::Name};
use tagma_proto::pb::identity::v1::ResolveRequest;

/// Checks the form; whether the person exists, the cluster knows.
///
/// # Errors
/// A sentence about what is wrong.
pub(crate) fn parse_person(text: &str) -> Result<String, String> {
    let Some((kind, value)) = text.split_once(':').filter(|(_, value)| !value.is_empty()) else {
        return Err("expected TYPE:VALUE (such as phone:13800138000) or oneid:N".to_owned());
    };
    if kind == "oneid" {
        value.parse::<OneId>()?;
        return Ok(text.to_owned());
    }
    Name::new(kind).map_err(|error| error.to_string())?;
    Ok(text.to_owned())
}

/// The OneID of a person, for calls that accept no identifier.
///
/// # Errors
/// No person has the identifier, or the caller may not look it up.
pub(crate) async fn resolve_person(person: &str, connection: &Connection) -> Result<i64, Failure> {
    if let Some(Ok(oneid)) = person.strip_prefix("oneid:").map(str::parse::<OneId>) {
        return Ok(oneid.get());
    }
    let request = ResolveRequest {
        person: person.to_owned(),
        log_index: None,
    };
    Ok(connection.resolve(request).await?.oneid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_has_a_type_and_a_value() {
        for good in ["phone:13800138000", "oneid:4294967296", "crm_id:a:b"] {
            assert_eq!(parse_person(good).as_deref(), Ok(good));
        }
        for bad in [
            "13800138000",
            "phone:",
            ":1",
            "oneid:0",
            "oneid:x",
            "a b:1",
            "",
        ] {
            assert!(parse_person(bad).is_err(), "{bad}");
        }
    }
}
