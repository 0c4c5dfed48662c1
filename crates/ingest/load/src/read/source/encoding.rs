//! Detects the encoding of text that has no byte order mark and is not UTF-8.

use std::io::{BufRead, BufReader, Read};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, GB18030, GBK};

/// Bytes of lines that are not UTF-8 after which the evidence suffices.
const EVIDENCE_BYTES: usize = 64 * 1024;
const LINE_BYTES_MAX: u64 = 1 << 20;

/// The encoding of `input`. `None` if it has a byte order mark, or is UTF-8 apart from some corrupt
/// lines. Read errors are reported when the file is read as a whole.
pub(crate) fn detect_encoding(input: impl Read) -> Option<&'static Encoding> {
    let lines = invalid_lines(input)?;
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&lines.concat(), true);
    // Without this hint, a short GBK file or one with a corrupt line is read as another encoding.
    let chinese = lines.iter().filter(|line| is_common_chinese(line)).count();
    let region = (2 * chinese >= lines.len()).then_some(&b"cn"[..]);
    let encoding = detector.guess(region, Utf8Detection::Deny);
    Some(if encoding == GBK { GB18030 } else { encoding })
}

/// The first lines that are not UTF-8, if they outweigh those that are. `chardetng` cannot decide
/// that, because it rules out UTF-8 at the first invalid byte.
fn invalid_lines(input: impl Read) -> Option<Vec<Vec<u8>>> {
    let mut input = BufReader::new(input);
    let mut line = Vec::new();
    let mut invalid = Vec::new();
    let mut invalid_bytes = 0;
    let mut valid_weight = 0;
    while invalid_bytes < EVIDENCE_BYTES {
        line.clear();
        let mut limited = input.by_ref().take(LINE_BYTES_MAX);
        let Ok(1..) = limited.read_until(b'\n', &mut line) else {
            break;
        };
        if Encoding::for_bom(&line).is_some() {
            return None;
        }
        match std::str::from_utf8(&line) {
            Ok(text) if text.is_ascii() => {}
            // Two-byte characters occur by chance in other encodings.
            Ok(text) if text.chars().all(|c| c.len_utf8() < 3) => valid_weight += 3,
            Ok(_) => valid_weight += 100,
            // The sample or the file ends inside a character.
            Err(error) if error.error_len().is_none() && error.valid_up_to() > 0 => {}
            Err(_) if has_non_ascii_word(&line) => {
                invalid_bytes += line.len();
                invalid.push(line.clone());
            }
            // A stray byte is no evidence: it is valid in any single-byte encoding.
            Err(_) => {}
        }
    }
    (invalid.len() > valid_weight).then_some(invalid)
}

fn has_non_ascii_word(line: &[u8]) -> bool {
    let is_word_byte = |byte: &u8| byte.is_ascii_alphanumeric() || (0x80..0xfe).contains(byte);
    let mut pairs = line.windows(2);
    pairs.any(|pair| !pair.is_ascii() && pair.iter().all(is_word_byte))
}

/// Whether all that is not ASCII comes in pairs as those of GB 2312, the common characters of
/// GB18030. Much else is valid there by chance: `ül` of Latin-1 is a rare character.
pub(crate) fn is_common_chinese(bytes: &[u8]) -> bool {
    let is_half = |byte: &u8| (0xa1..=0xfe).contains(byte);
    let mut runs = bytes.split(u8::is_ascii);
    runs.all(|run| run.len().is_multiple_of(2) && run.iter().all(is_half))
}

#[cfg(test)]
mod tests {
    use encoding_rs::{BIG5, SHIFT_JIS, WINDOWS_1252};

    use super::*;

    #[test]
    fn common_encodings_are_detected() {
        let cases = [
            (GB18030, "id,city\n1,上海\n"),
            (GB18030, "手机号,姓名\n1,王喆\n2,李娜\n"),
            (
                BIG5,
                "會員編號,姓名,城市\n1,陳怡君,臺北市\n2,林志豪,高雄市\n",
            ),
            (SHIFT_JIS, "会員番号,氏名,住所\n1,やまだ たろう,東京都\n"),
            (WINDOWS_1252, "id;name\n1;Müller\n2;José García\n"),
        ];
        for (encoding, text) in cases {
            let bytes = encoding.encode(text).0;
            assert_eq!(detect_encoding(&*bytes), Some(encoding), "{text}");
        }
    }

    #[test]
    fn gbk_with_a_truncated_character_is_detected() {
        let text = "1,上海\n2,已完成\n3,修护面霜\n".repeat(10);
        let bytes = [&*GBK.encode(&text).0, b"4,\xc9\xcf\xba,7\n"].concat();
        assert_eq!(detect_encoding(&*bytes), Some(GB18030));
    }

    #[test]
    fn corrupt_lines_do_not_make_another_encoding() {
        let mixed = ["1,上海\n2,".as_bytes(), b"\xc9\xcf\xba\xa3\n"].concat();
        for bytes in ["1,上海\n".as_bytes(), b"a,\xff,b\n", &mixed] {
            assert_eq!(detect_encoding(bytes), None, "{bytes:?}");
        }
    }
}
