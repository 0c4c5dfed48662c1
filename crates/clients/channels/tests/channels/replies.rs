//! What the replies of customers mean.

use tagma_channels::TextReply;

fn meaning(address: &str, text: &str) -> &'static str {
    TextReply::new(address.to_owned(), text, None)
        .meaning
        .name()
}

#[test]
fn sentences_have_their_labelled_meaning() {
    let mut label = "";
    let mut wrong = Vec::new();
    for line in include_str!("replies.txt").lines() {
        if let Some(name) = line.strip_prefix("## ") {
            label = name;
        } else if !line.is_empty() && !line.starts_with('#') {
            let found = line
                .split(" | ")
                .map(|text| (text, meaning("+14155550100", text)));
            wrong.extend(found.filter(|found| found.1 != label));
        }
    }
    assert_eq!(wrong, []);
}

#[test]
fn one_letter_opts_out_only_in_mainland_china() {
    for text in ["R", "Ｔ。", "n"] {
        assert_eq!(meaning("13800000000", text), "refusal", "{text}");
        assert_ne!(meaning("+14155550100", text), "refusal", "{text}");
    }
}
