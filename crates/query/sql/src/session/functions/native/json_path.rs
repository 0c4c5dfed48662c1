//! Finds values in JSON text by a path such as `$.items[0].sku`.
//!
//! Results are slices of the input, so numbers keep their digits and objects their order.

use std::borrow::Cow;

use serde::de::IgnoredAny;

use super::row::Failure;

enum Step<'p> {
    Key(&'p str),
    Index(usize),
    All,
}

/// `json` without surrounding white space, if it is valid.
pub(super) fn valid(json: &str) -> Option<&str> {
    serde_json::from_str::<IgnoredAny>(json).ok()?;
    Some(json.trim())
}

/// The elements of a valid array, or alternately the keys and values of a valid object.
pub(super) fn children(json: &str) -> Vec<&str> {
    let mut children = Vec::new();
    let (mut depth, mut start, mut quoted, mut escaped) = (0_usize, 1, false, false);
    for (at, byte) in json.bytes().enumerate() {
        if quoted {
            quoted = escaped || byte != b'"';
            escaped = !escaped && byte == b'\\';
            continue;
        }
        if depth == 1 && matches!(byte, b',' | b':' | b']' | b'}') {
            children.extend(Some(json[start..at].trim()).filter(|child| !child.is_empty()));
            start = at + 1;
        }
        match byte {
            b'"' => quoted = true,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    children
}

/// A valid value as SQL text: a string without its quotes and escapes, and `None` for `null`.
pub(super) fn unquoted(json: &str) -> Option<Cow<'_, str>> {
    match json
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'))
    {
        Some(plain) if !plain.contains('\\') => Some(plain.into()),
        Some(_) => serde_json::from_str::<String>(json).ok().map(Cow::from),
        None => (json != "null").then(|| json.into()),
    }
}

/// The JSON text at `path`; a path with `*` gives an array of all matches.
pub(super) fn find<'j>(json: &'j str, path: &str) -> Result<Option<Cow<'j, str>>, Failure> {
    let steps = steps(path).ok_or_else(|| {
        Failure(format!(
            "'{path}' is not a JSON path such as '$.items[0].sku'"
        ))
    })?;
    let mut found: Vec<&str> = valid(json).into_iter().collect();
    for step in &steps {
        found = found.iter().flat_map(|value| follow(value, step)).collect();
    }
    if steps.iter().any(|step| matches!(step, Step::All)) && !found.is_empty() {
        return Ok(Some(format!("[{}]", found.join(",")).into()));
    }
    Ok(found.first().map(|value| Cow::from(*value)))
}

fn follow<'j>(json: &'j str, step: &Step) -> Vec<&'j str> {
    let children = children(json);
    match (step, json.starts_with('{')) {
        (Step::Key(key), true) => {
            let mut members = children.as_chunks::<2>().0.iter();
            let found = members.find(|member| unquoted(member[0]).as_deref() == Some(*key));
            found.map(|member| member[1]).into_iter().collect()
        }
        (Step::All, true) => children.into_iter().skip(1).step_by(2).collect(),
        (Step::Index(index), false) => children.get(*index).copied().into_iter().collect(),
        (Step::All, false) => children,
        _ => Vec::new(),
    }
}

fn steps(path: &str) -> Option<Vec<Step<'_>>> {
    let (mut rest, mut steps) = (path.strip_prefix('$')?, Vec::new());
    while !rest.is_empty() {
        let quotes = [(".\"", "\""), ("['", "']"), ("[\"", "\"]")];
        let quoted = quotes
            .iter()
            .find_map(|(open, close)| rest.strip_prefix(open)?.split_once(close));
        let (step, after) = if let Some((key, after)) = quoted {
            (Step::Key(key), after)
        } else if let Some(after) = rest.strip_prefix("[*]").or(rest.strip_prefix(".*")) {
            (Step::All, after)
        } else if let Some(inner) = rest.strip_prefix('[') {
            let (index, after) = inner.split_once(']')?;
            (Step::Index(index.trim().parse().ok()?), after)
        } else {
            let inner = rest.strip_prefix('.')?;
            let (key, after) = inner.split_at(inner.find(['.', '[']).unwrap_or(inner.len()));
            // Hive also accepts `$.[0]`.
            if key.is_empty() && after.starts_with('[') {
                rest = after;
                continue;
            }
            (Step::Key(Some(key).filter(|key| !key.is_empty())?), after)
        };
        steps.push(step);
        rest = after;
    }
    Some(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_see_through_quotes_escapes_and_white_space() {
        let json = r#" { "a,\"]" : [ 1.10, {"b": "x\\"}, [] ], "c.d": 12345678901234567890123 } "#;
        for (path, expected) in [
            (r#"$['a,"]'][0]"#, Some("1.10")),
            (r#"$['a,"]'][1].b"#, Some(r#""x\\""#)),
            (r#"$['a,"]'][2][0]"#, None),
            (r#"$['a,"]'][*].b"#, Some(r#"["x\\"]"#)),
            (r#"$."c.d""#, Some("12345678901234567890123")),
            ("$.c", None),
            ("$[0]", None),
        ] {
            assert_eq!(find(json, path).expect(path).as_deref(), expected, "{path}");
        }
        assert_eq!(find("{\"a\": 1", "$.a").expect("a path"), None);
        for path in ["a", "$a", "$..a", "$[x]", "$[1"] {
            assert!(find(json, path).is_err(), "{path}");
        }
    }
}
