//! The syntax of HTML: tags, attributes and character references.
//!
//! `html5gum` is not used: like a browser, it reads the unescaped URL `?a=1&region=x` as
//! `?a=1®ion=x`, and an emoji that is written as two surrogate references as U+FFFD.

/// The names of the characters U+00A0 to U+00FF.
const LATIN_1: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy \
    reg macr deg plusmn sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 \
    frac34 iquest Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml \
    Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave \
    Uacute Ucirc Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring aelig ccedil \
    egrave eacute ecirc euml igrave iacute icirc iuml eth ntilde ograve oacute ocirc otilde ouml \
    divide oslash ugrave uacute ucirc uuml yacute thorn yuml";

/// The longest reference that is recognized, with its `&` and `;`.
const REFERENCE_BYTES_MAX: usize = 12;

/// A start or end tag.
pub(super) struct Tag<'p> {
    /// In lower case, after a `/` if it is an end tag.
    pub(super) name: String,
    attributes: &'p str,
}

impl Tag<'_> {
    /// The value of an attribute that is a whole number.
    pub(super) fn number(&self, name: &str) -> Option<u32> {
        let words = self.attributes.split(|c: char| !c.is_ascii_alphanumeric());
        let mut words = words.filter(|word| !word.is_empty());
        words.find(|word| word.eq_ignore_ascii_case(name))?;
        words.next()?.parse().ok()
    }
}

/// The next tag and the text before it. `rest` moves past them, and past the content of a comment,
/// script or style sheet.
pub(super) fn next_tag<'p>(rest: &mut &'p str) -> Option<(&'p str, Tag<'p>)> {
    let page = *rest;
    let is_tag = |start: &usize| {
        page[start + 1..].starts_with(|c: char| c.is_ascii_alphabetic() || "/!?".contains(c))
    };
    let start = page.match_indices('<').map(|(at, _)| at).find(is_tag)?;
    let source = &page[start + 1..];
    let end = if source.starts_with("!--") {
        source.find("-->")? + 2
    } else {
        tag_end(source)?
    };
    let inside = source[..end].trim_end_matches('/');
    let parts = inside.split_once(|c: char| c.is_ascii_whitespace());
    let (name, attributes) = parts.unwrap_or((inside, ""));
    let name = name.to_ascii_lowercase();
    let mut after = &source[end + 1..];
    if name == "script" || name == "style" {
        let closes = |at: &usize| {
            let found = after.get(at + 2..at + 2 + name.len());
            found.is_some_and(|found| found.eq_ignore_ascii_case(&name))
        };
        let close = after.match_indices("</").map(|(at, _)| at).find(closes)?;
        after = &after[close..];
    }
    *rest = after;
    Some((&page[..start], Tag { name, attributes }))
}

/// The position of the first `>` outside the quoted value of an attribute.
fn tag_end(source: &str) -> Option<usize> {
    let mut quote = None;
    let mut previous = 0;
    for (position, byte) in source.bytes().enumerate() {
        match (quote, byte) {
            (None, b'>') => return Some(position),
            (None, b'"' | b'\'') if previous == b'=' => quote = Some(byte),
            (Some(open), _) if open == byte => quote = None,
            _ => {}
        }
        previous = byte;
    }
    None
}

/// `text` with its character references replaced. An unknown one stays as it is.
pub(super) fn unescape(mut text: &str) -> String {
    let mut plain = String::new();
    while let Some((before, after)) = text.split_once('&') {
        plain.push_str(before);
        let mut start = after.bytes().take(REFERENCE_BYTES_MAX);
        let end = start.position(|byte| byte == b';');
        let found = end.and_then(|end| Some((character(&after[..end])?, end + 1)));
        let (c, length) = found.unwrap_or(('&', 0));
        plain.push(c);
        text = &after[length..];
    }
    plain + text
}

fn character(name: &str) -> Option<char> {
    if let Some(number) = name.strip_prefix('#') {
        let code = match number.strip_prefix(['x', 'X']) {
            Some(digits) => u32::from_str_radix(digits, 16),
            None => number.parse::<u32>(),
        };
        return char::from_u32(code.ok()?).filter(|c| *c != '\0');
    }
    Some(match name {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        "euro" => '€',
        "ndash" => '–',
        "mdash" => '—',
        "hellip" => '…',
        "lsquo" => '‘',
        "rsquo" => '’',
        "ldquo" => '“',
        "rdquo" => '”',
        _ => {
            let mut names = LATIN_1.split(' ').zip('\u{a0}'..='\u{ff}');
            names.find(|(known, _)| *known == name)?.1
        }
    })
}
