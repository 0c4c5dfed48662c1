//! The flat view of a callback's XML document.

use quick_xml::{Reader, events::Event};

use crate::ChannelError;

/// The name and trimmed text of each element that has text, in document order.
pub(crate) struct XmlFields(Vec<(String, String)>);

impl XmlFields {
    /// Reads a document. Entities are dropped: IDs and event names contain none.
    pub(crate) fn parse(document: &[u8]) -> Result<Self, ChannelError> {
        let invalid = || ChannelError::Invalid("the callback is not well-formed XML".into());
        let mut reader = Reader::from_reader(document);
        let (mut fields, mut text) = (Vec::new(), Vec::new());
        loop {
            match reader.read_event().map_err(|_| invalid())? {
                Event::Start(_) => text.clear(),
                Event::Text(part) => text.extend_from_slice(&part),
                Event::CData(part) => text.extend_from_slice(&part),
                Event::End(end) => {
                    let name = String::from_utf8_lossy(end.name().as_ref()).into_owned();
                    fields.push((name, String::from_utf8_lossy(&text).trim().to_owned()));
                    text.clear();
                }
                Event::Eof => break,
                _ => {}
            }
        }
        fields.retain(|(_, text)| !text.is_empty());
        Ok(Self(fields))
    }

    /// The texts of all elements called `name`.
    pub(crate) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0
            .iter()
            .filter(move |(key, _)| key == name)
            .map(|(_, text)| text.as_str())
    }

    /// The text of the first element called `name`, or the empty string.
    pub(crate) fn text<'a>(&'a self, name: &'a str) -> &'a str {
        self.all(name).next().unwrap_or_default()
    }
}
