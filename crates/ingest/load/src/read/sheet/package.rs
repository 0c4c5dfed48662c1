//! What calamine does not report, read from the workbook's XML: the date system, the number format
//! of each style, and the style and digits of each cell.

use std::{
    collections::HashMap,
    fs::File,
    io::{self, BufReader, Read, Seek, SeekFrom},
};

use calamine::XlsxError;
use quick_xml::{
    Reader, XmlVersion,
    events::{BytesStart, Event},
};
use zip::{ZipArchive, read::ZipFile};

use super::number_format::NumberFormat;

/// A file with a position of its own, so that two readers can take turns on it.
pub(super) struct SharedFile<'f> {
    file: &'f File,
    position: u64,
}

impl<'f> SharedFile<'f> {
    pub(super) fn buffered(file: &'f File) -> BufReader<Self> {
        BufReader::with_capacity(1 << 16, Self { file, position: 0 })
    }
}

impl Read for SharedFile<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.seek(SeekFrom::Start(self.position))?;
        let read = self.file.read(buffer)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for SharedFile<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(SeekFrom::Start(self.position))?;
        self.position = self.file.seek(to)?;
        Ok(self.position)
    }
}

type Xml<'p, 'f> = Reader<BufReader<ZipFile<'p, BufReader<SharedFile<'f>>>>>;

/// The parts of a workbook.
pub(super) struct Package<'f> {
    archive: ZipArchive<BufReader<SharedFile<'f>>>,
    /// The directory of the workbook part, with its slash.
    directory: String,
}

/// What the numbers of a workbook mean.
#[derive(Debug, Default)]
pub(super) struct Styles {
    /// Whether day 0 is 1904-01-01.
    pub(super) is_1904: bool,
    /// The styles that have such a format, by their index.
    pub(super) formats: HashMap<usize, NumberFormat>,
}

impl<'f> Package<'f> {
    pub(super) fn open(file: &'f File) -> Result<Self, XlsxError> {
        let mut package = Self {
            archive: ZipArchive::new(SharedFile::buffered(file))?,
            directory: String::new(),
        };
        let mut target = String::new();
        package.visit("_rels/.rels", |element| {
            if element.get("Type").ends_with("/officeDocument") {
                target = element.get("Target");
            }
        })?;
        let target = target.trim_start_matches('/');
        package.directory = target[..target.rfind('/').map_or(0, |end| end + 1)].to_owned();
        Ok(package)
    }

    pub(super) fn styles(&mut self) -> Result<Styles, XlsxError> {
        let mut styles = Styles::default();
        // Excel 2013 and later add a second `workbookPr`, without the attribute.
        self.visit(&self.path("workbook.xml"), |element| {
            let flag = element.get("date1904").trim().to_lowercase();
            styles.is_1904 |= element.is("workbookPr") && ["1", "true", "on"].contains(&&*flag);
        })?;
        let mut custom = HashMap::new();
        // Styles of cells follow `cellXfs`; those before it are templates.
        let mut next_style = None;
        self.visit(&self.path("styles.xml"), |element| {
            let id = element.get("numFmtId").parse::<u32>().unwrap_or(0);
            if element.is("numFmt") {
                custom.insert(id, NumberFormat::custom(&element.get("formatCode")));
            } else if element.is("cellXfs") {
                next_style = Some(0);
            } else if element.is("cellStyleXfs") {
                next_style = None;
            } else if let Some(style) = next_style.filter(|_| element.is("xf")) {
                let format = custom.get(&id).cloned();
                let format = format.unwrap_or_else(|| NumberFormat::built_in(id));
                styles.formats.extend(format.map(|format| (style, format)));
                next_style = Some(style + 1);
            }
        })?;
        Ok(styles)
    }

    /// A cursor over the cells of the sheet `name`. It reads only as far as it is asked to.
    pub(super) fn cells(&mut self, name: &str) -> Result<CellCursor<'_, 'f>, XlsxError> {
        let (mut id, mut target) = (None, String::new());
        self.visit(&self.path("workbook.xml"), |element| {
            if element.is("sheet") && element.get("name") == name {
                id.get_or_insert_with(|| element.get("id"));
            }
        })?;
        self.visit(&self.path("_rels/workbook.xml.rels"), |element| {
            if Some(element.get("Id")) == id {
                target = element.get("Target");
            }
        })?;
        let path = self.path(&target);
        Ok(CellCursor {
            xml: self.part(&path)?,
            buffer: Vec::new(),
            passed: 0,
        })
    }

    fn path(&self, target: &str) -> String {
        match target.strip_prefix('/') {
            Some(absolute) => absolute.to_owned(),
            None => format!("{}{target}", self.directory),
        }
    }

    /// Opens a part. Case and the direction of slashes do not matter, as in calamine.
    fn part(&mut self, path: &str) -> Result<Option<Xml<'_, 'f>>, XlsxError> {
        let is_part = |name: &&str| name.replace('\\', "/").eq_ignore_ascii_case(path);
        let Some(name) = self.archive.file_names().find(is_part).map(str::to_owned) else {
            return Ok(None);
        };
        let mut xml = Reader::from_reader(BufReader::new(self.archive.by_name(&name)?));
        xml.config_mut().check_end_names = false;
        xml.config_mut().allow_unmatched_ends = true;
        Ok(Some(xml))
    }

    /// Calls `visitor` for every element of a part, if the part exists.
    fn visit(&mut self, path: &str, mut visitor: impl FnMut(Element<'_>)) -> Result<(), XlsxError> {
        let Some(mut xml) = self.part(path)? else {
            return Ok(());
        };
        let mut buffer = Vec::new();
        loop {
            buffer.clear();
            match xml.read_event_into(&mut buffer)? {
                Event::Start(start) | Event::Empty(start) => visitor(Element(start)),
                Event::Eof => return Ok(()),
                _ => {}
            }
        }
    }
}

/// An XML element. Namespace prefixes are ignored.
struct Element<'e>(BytesStart<'e>);

impl Element<'_> {
    fn is(&self, name: &str) -> bool {
        self.0.local_name().as_ref() == name.as_bytes()
    }

    /// The value of an attribute; empty if it is missing.
    fn get(&self, name: &str) -> String {
        let mut attributes = self.0.attributes();
        let mut attributes = attributes.with_checks(false).map_while(Result::ok);
        let found = attributes.find(|found| found.key.local_name().as_ref() == name.as_bytes());
        let value = found.and_then(|found| {
            let value =
                found.decoded_and_normalized_value(XmlVersion::Implicit1_0, self.0.decoder());
            value.ok().map(String::from)
        });
        value.unwrap_or_default()
    }
}

/// Follows calamine through the cells of a sheet.
pub(super) struct CellCursor<'p, 'f> {
    xml: Option<Xml<'p, 'f>>,
    buffer: Vec<u8>,
    /// Cells that were read.
    passed: u64,
}

impl CellCursor<'_, '_> {
    /// An attribute of the cell with this index in the file. Indexes must increase between calls.
    pub(super) fn attribute(&mut self, index: u64, name: &str) -> Result<String, XlsxError> {
        let Some(xml) = &mut self.xml else {
            return Ok(String::new());
        };
        loop {
            self.buffer.clear();
            let element = match xml.read_event_into(&mut self.buffer)? {
                Event::Start(start) | Event::Empty(start) => Element(start),
                Event::Eof => return Ok(String::new()),
                _ => continue,
            };
            self.passed += u64::from(element.is("c"));
            if self.passed > index {
                return Ok(element.get(name));
            }
        }
    }

    /// The next stored number, as it is written: that of the current cell, which must be a number
    /// cell, or else of a later one. `None` at the end of the sheet.
    pub(super) fn next_number(&mut self) -> Result<Option<String>, XlsxError> {
        let Some(xml) = &mut self.xml else {
            return Ok(None);
        };
        let (mut is_number, mut is_value) = (true, false);
        loop {
            self.buffer.clear();
            match xml.read_event_into(&mut self.buffer)? {
                Event::Start(start) | Event::Empty(start) => {
                    let element = Element(start);
                    is_value = element.is("v");
                    if element.is("c") {
                        self.passed += 1;
                        is_number = matches!(element.get("t").as_str(), "" | "n");
                    }
                }
                Event::Text(text) if is_number && is_value => {
                    return Ok(Some(String::from_utf8_lossy(&text).trim().to_owned()));
                }
                Event::Eof => return Ok(None),
                _ => {}
            }
        }
    }
}
