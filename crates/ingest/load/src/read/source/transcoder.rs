//! Text of any encoding as UTF-8, a piece at a time.
//!
//! `encoding_rs_io` is not used: it writes U+FFFD for invalid bytes, so a corrupt row could not be
//! distinguished from a valid one that contains this character.

use std::{
    collections::VecDeque,
    io::{self, BufRead, BufReader, Read},
};

use encoding_rs::{Decoder, DecoderResult, Encoding};

const PIECE_BYTES: usize = 1 << 16;

/// Stands for every sequence that is not valid in the encoding; never part of UTF-8.
pub(crate) const MALFORMED: u8 = 0xff;

/// Reads UTF-8, with [`MALFORMED`] where the input could not be read.
pub(crate) struct Transcoder<R> {
    input: BufReader<R>,
    decoder: Decoder,
    /// Decoded, but not yet read.
    text: VecDeque<u8>,
    is_done: bool,
}

impl<R: Read> Transcoder<R> {
    /// A byte order mark is text here.
    pub(crate) fn new(input: R, encoding: &'static Encoding) -> Self {
        Self {
            input: BufReader::with_capacity(PIECE_BYTES, input),
            decoder: encoding.new_decoder_without_bom_handling(),
            text: VecDeque::new(),
            is_done: false,
        }
    }

    fn refill(&mut self) -> io::Result<()> {
        let raw = self.input.fill_buf()?;
        let is_last = raw.is_empty();
        let mut text = vec![0; PIECE_BYTES];
        let (result, read, written) = self
            .decoder
            .decode_to_utf8_without_replacement(raw, &mut text, is_last);
        self.input.consume(read);
        text.truncate(written);
        match result {
            DecoderResult::InputEmpty => self.is_done = is_last,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => text.push(MALFORMED),
        }
        self.text = text.into();
        Ok(())
    }
}

impl<R: Read> Read for Transcoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.text.is_empty() && !self.is_done {
            self.refill()?;
        }
        self.text.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{GB18030, SHIFT_JIS, UTF_16BE, UTF_16LE};
    use rand::{RngExt, SeedableRng, rngs::StdRng};

    use super::*;

    /// Gives a few bytes at a time, so that sequences are cut everywhere.
    struct Dribble<'a>(&'a [u8], StdRng);

    impl Read for Dribble<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let length = self.1.random_range(1..4).min(self.0.len());
            buffer[..length].copy_from_slice(&self.0[..length]);
            self.0 = &self.0[length..];
            Ok(length)
        }
    }

    fn read(bytes: &[u8], encoding: &'static Encoding, seed: u64) -> Vec<u8> {
        let mut text = Vec::new();
        let input = Dribble(bytes, StdRng::seed_from_u64(seed));
        let mut input = Transcoder::new(input, encoding);
        input.read_to_end(&mut text).expect("readable");
        text
    }

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_encoding_is_read_wherever_it_is_cut() {
        let seed = tagma_store::test_seed();
        let text = "id,城市\n1,上海𠀀\r\n".repeat(50);
        let shift = SHIFT_JIS.encode("東京|表\n").0.into_owned();
        assert_eq!(
            read(&shift, SHIFT_JIS, seed),
            "東京|表\n".as_bytes(),
            "seed {seed}"
        );
        for (encoding, bytes) in [
            (GB18030, GB18030.encode(&text).0.into_owned()),
            (UTF_16LE, utf_16(&text, u16::to_le_bytes)),
            (UTF_16BE, utf_16(&text, u16::to_be_bytes)),
        ] {
            let name = encoding.name();
            assert_eq!(
                read(&bytes, encoding, seed),
                text.as_bytes(),
                "{name}, seed {seed}"
            );
        }
    }

    #[test]
    fn what_cannot_be_read_is_marked_and_no_more() {
        assert_eq!(
            read(b"a\xff,\xc9\xcf\n", GB18030, 1),
            "a?,上\n"
                .replace('?', "\0")
                .bytes()
                .map(|byte| if byte == 0 { MALFORMED } else { byte })
                .collect::<Vec<_>>()
        );
        assert_eq!(read(b"a\0b", UTF_16LE, 1), b"a\xff");
        assert_eq!(read(b"", UTF_16LE, 1), b"");
    }
}
