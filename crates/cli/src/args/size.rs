//! Amounts of bytes as flags: `512MiB`, `16GiB`.

/// Reads a whole number with a unit, as bytes.
///
/// # Errors
/// A sentence about what is wrong.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let shift = match unit {
        "KiB" => 10,
        "MiB" => 20,
        "GiB" => 30,
        "TiB" => 40,
        _ => return Err("expected an integer with a unit, such as 512MiB or 16GiB".to_owned()),
    };
    let number: u64 = number
        .parse()
        .map_err(|_| "the number before the unit is missing or too large".to_owned())?;
    let bytes = number.checked_mul(1 << shift);
    bytes.ok_or_else(|| "the size is too large".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_a_number_and_a_unit() {
        assert_eq!(parse_size("512MiB"), Ok(512 << 20));
        assert_eq!(parse_size("0GiB"), Ok(0));
        for bad in ["", "512", "MiB", "1MB", "-1GiB", "99999999999999TiB"] {
            assert!(parse_size(bad).is_err(), "{bad}");
        }
    }
}
