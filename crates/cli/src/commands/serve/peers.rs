//! Coordinators on the command line: `1=http://a:7700,2=http://b:7700`, and which of them this is.

use std::collections::BTreeMap;

/// Reads numbers and addresses.
///
/// # Errors
/// A sentence about what is wrong.
pub(super) fn parse_peers(text: &str) -> Result<BTreeMap<u64, String>, String> {
    let mut peers = BTreeMap::new();
    for part in text.split(',') {
        let wrong = || format!("`{part}` is not NUMBER=URL, such as 1=http://10.0.0.1:7700");
        let (number, address) = part.trim().split_once('=').ok_or_else(wrong)?;
        let number: u64 = number.parse().map_err(|_| wrong())?;
        let is_url = address.starts_with("http://") || address.starts_with("https://");
        if number == 0 || !is_url {
            return Err(wrong());
        }
        if peers.insert(number, address.to_owned()).is_some() {
            return Err(format!("coordinator ID {number} is listed twice"));
        }
    }
    Ok(peers)
}

/// Reads a number from 1, or a name that ends in one from 0, as the pods of a StatefulSet have it.
///
/// # Errors
/// A sentence about what is wrong.
pub(super) fn parse_id(text: &str) -> Result<u64, String> {
    let wrong = || format!("`{text}` is not a positive integer or a pod name such as tagma-0");
    let number = match text.rsplit_once('-') {
        Some((name, ordinal)) if !name.is_empty() => ordinal.parse().map(|n: u32| u64::from(n) + 1),
        _ => text.parse(),
    };
    number.ok().filter(|number| *number > 0).ok_or_else(wrong)
}

/// Removes the spaces around the URLs of a comma-separated flag.
pub(super) fn trimmed(urls: &[String]) -> Vec<String> {
    urls.iter().map(|url| url.trim().to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_addresses_are_read() {
        let peers = parse_peers("1=http://a:1, 2=http://b:2").expect("right");
        assert_eq!(peers.get(&2).map(String::as_str), Some("http://b:2"));
        assert!(parse_peers("1=https://a:1").is_ok());
        for bad in [
            "",
            "1",
            "0=http://a:1",
            "1=a:1",
            "1=http://a:1,1=http://b:1",
            "x=http://a:1",
        ] {
            assert!(parse_peers(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_pod_is_known_by_its_name() {
        for (text, id) in [("1", 1), ("12", 12), ("tagma-0", 1), ("a-coordinator-2", 3)] {
            assert_eq!(parse_id(text), Ok(id), "{text}");
        }
        for bad in ["", "0", "-1", "tagma", "tagma-", "tagma-x"] {
            assert!(parse_id(bad).is_err(), "{bad}");
        }
    }
}
