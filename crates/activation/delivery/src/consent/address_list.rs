//! Reads the lines of a pasted or loaded list of consent: each is understood, or its position is
//! returned.
//!
//! A line can have several addresses, a name beside them, or an identifier such as a member
//! number. A kind that accepts any text cannot reject a heading, so the addresses of the channel's
//! people show what one looks like.

use std::time::Duration;

use futures::TryStreamExt;
use tagma_channels::{AddressType, Medium, half_width};
use tagma_core::OneId;

use super::{ConsentChange, Source, check_request_size};
use crate::{
    Consent, ConsentCounts, Engine, READ_PEOPLE_MAX, Result,
    channel::{OpenChannel, canonical},
};

/// How many of a channel's addresses show their form.
const SAMPLE: usize = 200;
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);
/// What separates the cells of a line, and a name or a label from an address.
const SEPARATORS: [char; 11] = [',', ';', '\t', '|', '/', '<', '>', ':', '"', '、', '。'];
const AROUND_EMAIL: [char; 6] = ['(', ')', '[', ']', '.', '\''];
/// The digits of a phone number: at least, at least with its area code, and at most.
const PHONE_DIGITS_MIN: usize = 7;
const WHOLE_PHONE_DIGITS: usize = 10;
const PHONE_DIGITS_MAX: usize = 15;

/// Finds the one person who has a text as an identifier.
pub type PersonFinder<'a> = dyn Fn(&str) -> Option<OneId> + Send + Sync + 'a;

/// The addresses and people of a request.
#[derive(Clone, Copy)]
pub struct ConsentList<'a> {
    /// The lines, as the user gave them.
    pub lines: &'a [String],
    /// The people who are named by OneID.
    pub people: &'a [OneId],
    /// Resolves the lines that are no address.
    pub find_person: &'a PersonFinder<'a>,
}

/// What the addresses of a channel are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// Phone numbers that are complete without a region.
    FullPhone,
    /// Phone numbers, including national ones.
    Phone,
    Email,
    OneId,
    /// Other IDs in ASCII, without spaces.
    Code,
    Text,
}

enum Line {
    Address(String),
    Person(OneId),
    NotUnderstood,
}

fn digits(text: &str) -> usize {
    text.bytes().filter(u8::is_ascii_digit).count()
}

/// Whether it has the characters and the length of a phone number, and is no date.
fn is_phone(text: &str) -> bool {
    let number = text.trim_start_matches(['(', '+']);
    let has_year = matches!(text.as_bytes(), [b'1' | b'2', b'9' | b'0', ..]);
    let has_separator = |at: usize| matches!(text.as_bytes().get(at), Some(b'-' | b'.'));
    let is_date = has_year && has_separator(4) && has_separator(7);
    number
        .chars()
        .all(|c| c.is_ascii_digit() || " -.()".contains(c))
        && (PHONE_DIGITS_MIN..=PHONE_DIGITS_MAX).contains(&digits(text))
        && !is_date
}

/// Whether it is an international number, or a mobile number of mainland China.
fn is_full_phone(text: &str) -> bool {
    is_phone(text) && canonical(text).is_some()
}

fn is_email(text: &str) -> bool {
    let is_foreign = |c: char| c.is_whitespace() || SEPARATORS.contains(&c) || "()".contains(c);
    let parts = text.split_once('@');
    !text.contains(is_foreign)
        && parts.is_some_and(|(name, domain)| {
            !name.is_empty() && !domain.is_empty() && !domain.contains('@')
        })
}

fn is_code(text: &str) -> bool {
    text.is_ascii() && !text.contains(' ') && !is_row(text)
}

fn is_row(text: &str) -> bool {
    text.contains([',', '，', ';', '\t', '"'])
}

/// Whether a spreadsheet has rounded it, as in `1.39E+10`.
fn is_rounded(text: &str) -> bool {
    text.contains(['+', '.']) && text.contains(['e', 'E']) && text.parse::<f64>().is_ok()
}

/// The line without full-width forms, invisible characters, and what spreadsheets add to a number.
fn cleaned(line: &str) -> String {
    let is_invisible =
        |c| matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{feff}');
    let line = half_width(line).replace(is_invisible, "");
    let line = line.replace('\u{a0}', " ").replace(['‐', '‑', '–'], "-");
    let line = line.trim().trim_matches(['"', '\'']);
    let number = line.strip_suffix(".0").filter(|number| is_phone(number));
    number.unwrap_or(line).to_owned()
}

/// Whether `next` is a further group of digits of the phone number that `start` begins.
fn continues_number(start: &str, next: &str) -> bool {
    let is_group = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_digit() || " +-()".contains(c))
    };
    let has_calling_code = start.contains('+') || start == "86" || start == "0086";
    let is_incomplete = if has_calling_code {
        start.contains(' ') || digits(start) < WHOLE_PHONE_DIGITS
    } else {
        digits(start).max(digits(next)) < WHOLE_PHONE_DIGITS
    };
    is_group(start)
        && is_group(next)
        && is_incomplete
        && !next.starts_with('+')
        && digits(start) + digits(next) <= PHONE_DIGITS_MAX
}

/// The words of a line. The groups of digits of one phone number count as one word.
fn words(line: &str) -> Vec<String> {
    let mut all = Vec::new();
    // Chinese has no spaces between a name and an address.
    for cell in line.split(|c| SEPARATORS.contains(&c) || is_chinese(c)) {
        let mut words: Vec<String> = Vec::new();
        for next in cell.split_whitespace() {
            match words.last_mut() {
                Some(start) if continues_number(start, next) => *start = format!("{start} {next}"),
                _ if next.contains('@') => words.push(next.trim_matches(AROUND_EMAIL).to_owned()),
                _ => words.push(next.to_owned()),
            }
        }
        all.append(&mut words);
    }
    all
}

fn is_chinese(c: char) -> bool {
    ('\u{3400}'..='\u{9fff}').contains(&c)
}

/// Reads lines for one channel.
struct Reader<'a> {
    channel: &'a OpenChannel,
    form: Form,
    is_opt_in: bool,
    find_person: &'a PersonFinder<'a>,
}

impl Reader<'_> {
    fn is_address(&self, text: &str) -> bool {
        let has_form = match self.form {
            Form::FullPhone => {
                is_full_phone(text) || (is_phone(text) && self.channel.holder(text).is_some())
            }
            Form::Phone => is_phone(text),
            Form::Email => is_email(text),
            Form::OneId => text.parse().ok().and_then(OneId::from_i64).is_some(),
            Form::Code => is_code(text),
            Form::Text => !is_row(text),
        };
        let source = self.channel.document.address.as_deref().unwrap_or_default();
        let column = source.rsplit('.').next().unwrap_or_default();
        has_form
            && !text.eq_ignore_ascii_case(column)
            && !is_rounded(text)
            && self.channel.usable_address(text).is_ok()
    }

    /// What one word, or a whole line, names. A number that may be either is the member number.
    fn subject(&self, text: &str) -> Option<Line> {
        let may_be_identifier = match self.form {
            Form::Phone => !is_full_phone(text) && self.channel.holder(text).is_none(),
            form => form == Form::OneId,
        };
        let person = || (self.find_person)(text).map(Line::Person);
        let address = || {
            self.is_address(text)
                .then(|| Line::Address(text.to_owned()))
        };
        if may_be_identifier {
            person().or_else(address)
        } else {
            address().or_else(person)
        }
    }

    fn read(&self, raw: &str) -> Vec<Line> {
        if matches!(self.form, Form::Code | Form::Text) {
            // Such an address is compared as it is written.
            let line = raw.trim_start_matches('\u{feff}').trim();
            return vec![self.subject(line).unwrap_or(Line::NotUnderstood)];
        }
        let line = cleaned(raw);
        let words = words(&line).into_iter();
        let (addresses, rest): (Vec<_>, Vec<_>) = words.partition(|word| self.is_address(word));
        if addresses.is_empty() {
            // Of several numbers, any can be an amount or a count.
            let codes = Vec::from_iter(rest.iter().filter(|word| digits(word) > 0));
            let found = self.subject(&line).or_else(|| match codes[..] {
                [code] if !self.is_opt_in => self.subject(code),
                _ => None,
            });
            return vec![found.unwrap_or(Line::NotUnderstood)];
        }
        // The other cells of a row can say no.
        let has_other_text = !rest.is_empty() || line.contains(is_chinese);
        if self.is_opt_in && has_other_text && !line.ends_with('>') {
            return vec![Line::NotUnderstood];
        }
        let is_damaged = |word: &String| match self.form {
            Form::Email => word.contains('@'),
            _ => is_rounded(word) || is_phone(word),
        };
        let damage = rest.iter().any(is_damaged).then_some(Line::NotUnderstood);
        let subjects = addresses.iter().filter_map(|word| self.subject(word));
        Vec::from_iter(subjects.chain(damage))
    }
}

impl Engine {
    /// As [`Self::change_consent`], for lines that a user has typed, pasted or loaded.
    /// `unusable_positions` has the lines that are not understood, or only in part.
    #[tagma_macros::boxed]
    pub async fn change_listed_consent(
        &self,
        author: &str,
        channel: &str,
        mut change: ConsentChange<'_>,
        list: ConsentList<'_>,
    ) -> Result<ConsentCounts> {
        check_request_size(list.lines, list.people)?;
        let open = self.open_channel(channel)?;
        let reader = Reader {
            channel: &open,
            form: self.address_form(&open, change.source, list.lines).await,
            is_opt_in: change.consent == Consent::OptedIn,
            find_person: list.find_person,
        };
        let mut total = ConsentCounts::default();
        let mut addresses = Vec::new();
        let mut people = list.people.to_vec();
        for (position, line) in (0..).zip(list.lines) {
            for found in reader.read(line) {
                match found {
                    Line::Address(address) => addresses.push(address),
                    Line::Person(person) => people.push(person),
                    Line::NotUnderstood => total.unusable_positions.push(position),
                }
            }
        }
        total.unusable = total.unusable_positions.len() as u64;
        if reader.is_opt_in && change.source == Source::Staff && addresses.len() + people.len() > 1
        {
            // Staff hear from one customer at a time, so several are a list.
            change.source = Source::Import;
        }
        let mut addresses = addresses.chunks(READ_PEOPLE_MAX);
        let mut people = people.chunks(READ_PEOPLE_MAX);
        for _ in 0..addresses.len().max(people.len()) {
            let addresses = addresses.next().unwrap_or_default();
            let people = people.next().unwrap_or_default();
            let counts = self.change_consent(author, channel, change, addresses, people);
            let counts = counts.await?;
            total.recorded += counts.recorded;
            total.skipped += counts.skipped;
            total.unusable += counts.unusable;
        }
        Ok(total)
    }

    async fn address_form(&self, channel: &OpenChannel, source: Source, lines: &[String]) -> Form {
        match channel.kind.address {
            _ if channel.document.address.is_none() => return Form::OneId,
            AddressType::Phone => return Form::Phone,
            AddressType::Email => return Form::Email,
            _ => {}
        }
        // A program that reports one address at a time causes no read of people.
        let is_plain = |one: &String| source == Source::Api || is_full_phone(one) || is_email(one);
        if lines.len() <= 1 && lines.iter().all(is_plain) {
            return Form::Text;
        }
        // An opt-out is recorded even while people cannot be read.
        let sample = tokio::time::timeout(SAMPLE_TIMEOUT, self.sample_addresses(channel)).await;
        let sample = sample.ok().and_then(Result::ok).unwrap_or_default();
        match channel.document.medium() {
            Medium::Sms | Medium::Call if sample.is_empty() => return Form::Phone,
            Medium::Email if sample.is_empty() => return Form::Email,
            _ => {}
        }
        let most = |is_form: fn(&str) -> bool| {
            sample.iter().filter(|one| is_form(one)).count() * 10 > sample.len() * 8
        };
        if most(is_full_phone) {
            Form::FullPhone
        } else if most(is_phone) {
            Form::Phone
        } else if most(is_email) {
            Form::Email
        } else if most(is_code) {
            Form::Code
        } else {
            Form::Text
        }
    }

    async fn sample_addresses(&self, channel: &OpenChannel) -> Result<Vec<String>> {
        let mut fields = channel.fields();
        fields.truncate(1);
        let mut pages = self.host.scan("", "TRUE", &fields).await?;
        let people = pages.try_next().await?.unwrap_or_default();
        let values = people.iter().filter_map(|person| person.values.first());
        let addresses = values.filter_map(|value| channel.normalize(value));
        Ok(addresses.take(SAMPLE).collect())
    }
}
