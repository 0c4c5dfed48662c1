//! The partition of a key, as Kafka's Java producer chooses it.

/// The index, below `partitions`, at which Kafka's default partitioner puts `key`.
///
/// # Panics
/// If `partitions` is 0.
pub fn murmur2_partition(key: &[u8], partitions: usize) -> usize {
    // Kafka clears the sign bit, which differs from taking the absolute value.
    (murmur2(key) & 0x7fff_ffff) as usize % partitions
}

/// Austin Appleby's 32-bit MurmurHash2, with Kafka's seed.
fn murmur2(key: &[u8]) -> u32 {
    const SEED: u32 = 0x9747_b28c;
    const MULTIPLIER: u32 = 0x5bd1_e995;
    let mut hash = SEED ^ key.len() as u32;
    for bytes in key.chunks(4) {
        let mut word = [0; 4];
        word[..bytes.len()].copy_from_slice(bytes);
        let word = u32::from_le_bytes(word);
        hash = if bytes.len() == 4 {
            let word = word.wrapping_mul(MULTIPLIER);
            hash.wrapping_mul(MULTIPLIER) ^ (word ^ (word >> 24)).wrapping_mul(MULTIPLIER)
        } else {
            (hash ^ word).wrapping_mul(MULTIPLIER)
        };
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(MULTIPLIER);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The vectors of Apache Kafka's `UtilsTest.testMurmur2`.
    #[test]
    fn hashes_and_partitions_are_those_of_kafka() {
        for (key, hash) in [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            (
                "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8",
                -58_897_971,
            ),
            ("abc", 479_470_107),
        ] {
            assert_eq!(murmur2(key.as_bytes()) as i32, hash, "{key}");
        }
        // 2^31 - 973,932,308 = 1,173,551,340
        assert_eq!(murmur2_partition(b"21", 1_000), 340);
        assert_eq!(murmur2_partition(b"abc", 1_000), 107);
    }
}
