//! Splits a column's name into the words of a small vocabulary, and reads what they say.
//!
//! The vocabulary is never complete, so it only removes doubt: a name says which answer agrees only
//! if all its words are known, and they are in a known order.

use std::{collections::HashMap, sync::LazyLock};

use super::Medium;

const MEDIA: [(Medium, &str); 5] = [
    (Medium::Email, "email|emails|mail|edm|newsletter|邮件|邮箱"),
    (Medium::Sms, "sms|text|texts|phone|短信|手机"),
    (Medium::Call, "call|calls|phone|电话|来电|外呼|手机"),
    (Medium::Wechat, "wechat|wecom|微信|企微|公众号|小程序"),
    (Medium::Push, "push|app推送"),
];
pub(super) const MARKETING: &str = "marketing|promo|promos|promotion|promotions|promotional|offers|\
    contact|contacted|营销|推广|促销|广告|推送|触达|联系";
/// Messages that need not be marketing.
pub(super) const MESSAGES: &str = "message|messages|reminder|reminders|notification|notifications|\
    news|updates|mailing|mailings|communication|communications|campaign|campaigns|\
    消息|提醒|通知|资讯|回访|群发";
/// These mean messages only beside an answer, or alone.
pub(super) const OFFERS: &str = "信息|活动|优惠";
/// These keep a customer from something, which may be marketing.
pub(super) const BLOCKS: &str = "suppress|stop|blacklist|黑名单|屏蔽|勿";
/// In an order, these also say how it was placed, paid or discounted.
const SALES: &str = "promo|promos|promotion|promotions|promotional|offers|campaign|contact|phone|\
    call|wechat|推广|促销|广告|联系|手机|电话|微信|小程序";
pub(super) const TIME: &str = "date|time|at|updated|changed|timestamp|时间|日期|更新";
/// Facts about a consent other than its state, and consents to other things.
pub(super) const UNRELATED: &str = "count|reason|source|level|url|cookie|cookies|tracking|terms|\
    tos|surgery|treatment|次数|原因|来源|退订单|退订金|协议|条款|知情|手术";
/// Facts about an address or a message, as in `email_verified`.
const FACTS: &str = "verified|valid|sent|opened|clicked|验证|认证|绑定";
pub(super) const OPT_OUT: &str = "unsub|unsubscribe|unsubscribed|nonsubscribed|optout|opt out|\
    opted out|dnc|dnd|no marketing|do not disturb|退订|取消订阅|免打扰|勿扰";
pub(super) const OPT_IN: &str = "opt in|opted in|contactable|marketable|可联系|可触达|可营销";
/// These speak of consent, whatever to.
pub(super) const CONSENTS: &str = "consent|consents|consented|agree|agrees|agreed|opt|opted|\
    subscribe|subscribed|unsubscribed|subscriber|授权|同意|愿意|订阅";
/// These two do so only beside a word for marketing, a medium or messages.
pub(super) const AGREES: &str = "accept|accepts|allow|allows|allowed|permission|subscription|ok|\
    can|receive|receives|want|wants|接受|接收|允许|许可";
pub(super) const REFUSES: &str = "refuse|refuses|refused|declined|rejects|拒收|拒绝|禁止";
/// What can follow an answer, as in "agrees to receive".
const RECEIVE: &str = "receive|接收";
pub(super) const NEGATED: &str = "not|no|never|do not|未|不|撤回|取消";
/// Words that change no meaning, and the possible answers as a header lists them.
const NEUTRAL: &str = "is|has|given|status|state|flag|yes no|yes or no|no yes|y n|\
    是否|是|有|已|状态|标识";
/// These change no meaning beside an answer and a word for marketing, as in `buyer_ok_to_email`.
const CONNECTING: &str = "to|of|for|by|via|customer|buyer|member|user|客户|会员|用户|号";
/// These are also parts of other words, such as `context`, so they count only beside an affix or
/// a long word.
const COMMON_PARTS: &str = "text|texts|call|calls|phone|push|news|stop|edm";
const AFFIXES: &str = "un|non|dont|all|able|ed|ing|ped";
const LONG_WORD_CHARS: usize = 5;

/// The length of the longest word, in characters.
const WORD_CHARS_MAX: usize = 16;

/// Each known word, by its spelling without spaces.
static VOCABULARY: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    let lists = [
        MARKETING, MESSAGES, OFFERS, BLOCKS, TIME, UNRELATED, FACTS, OPT_OUT, OPT_IN, CONSENTS,
        AGREES, REFUSES, NEGATED, NEUTRAL, CONNECTING,
    ];
    let lists = MEDIA.map(|(_, list)| list).into_iter().chain(lists);
    let known = lists.flat_map(|list| list.split('|'));
    known.map(|word| (word.replace(' ', ""), word)).collect()
});

/// What "yes" means in a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Polarity {
    /// It agrees, as in `accepts_marketing`.
    OptIn,
    /// It refuses, as in `unsubscribed`.
    OptOut,
}

/// The part that a word has in a name's answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AnswerWord {
    Agreement,
    Receive,
    Refusal,
    Negation,
}

impl AnswerWord {
    fn of(word: &str) -> Option<Self> {
        let is = |lists: &[&str]| lists.iter().any(|list| is_in(word, list));
        if is(&[OPT_OUT, REFUSES]) {
            Some(Self::Refusal)
        } else if is(&[NEGATED]) {
            Some(Self::Negation)
        } else if is(&[RECEIVE]) {
            Some(Self::Receive)
        } else {
            is(&[OPT_IN, CONSENTS, AGREES]).then_some(Self::Agreement)
        }
    }
}

/// The known words of a column's name, in their order.
#[derive(Clone, Default)]
pub(super) struct ColumnName {
    known: Vec<&'static str>,
    unknown_chars: usize,
}

impl ColumnName {
    /// Splits `name` so that the fewest characters are unknown, and then into the fewest words.
    /// Spaces need not separate words, but a Latin word is known wholly or not at all.
    pub(super) fn read(name: &str) -> Self {
        let mut characters: Vec<char> = Vec::new();
        let mut starts_word = Vec::new();
        for word in without_alternative(&words(name)).split(' ') {
            let mut follows_latin = false;
            for character in word.chars() {
                starts_word.push(!(follows_latin && character.is_ascii_alphabetic()));
                characters.push(character);
                follows_latin = character.is_ascii_alphabetic();
            }
        }
        // The best reading of the characters before each position.
        let mut best: Vec<Option<Self>> = vec![None; characters.len() + 1];
        best[0] = Some(Self::default());
        for start in 0..characters.len() {
            let Some(before) = best[start].take() else {
                continue;
            };
            let mut offer = |end: usize, reading: Self| {
                let cost = |one: &Self| (one.unknown_chars, one.known.len());
                if best[end]
                    .as_ref()
                    .is_none_or(|old| cost(&reading) < cost(old))
                {
                    best[end] = Some(reading);
                }
            };
            let mut text = String::new();
            for (end, character) in (start + 1..).zip(&characters[start..]).take(WORD_CHARS_MAX) {
                text.push(*character);
                if let Some(word) = VOCABULARY.get(&text) {
                    let mut reading = before.clone();
                    reading.known.push(word);
                    offer(end, reading);
                }
            }
            if starts_word[start] {
                let next = (start + 1..characters.len()).find(|at| starts_word[*at]);
                let end = next.unwrap_or(characters.len());
                offer(end, before.with_unknown(&characters[start..end]));
            }
        }
        best.pop().flatten().unwrap_or_default()
    }

    /// An unknown word still names what it starts or ends with, as `emailable` does.
    fn with_unknown(mut self, characters: &[char]) -> Self {
        let unknown = String::from_iter(characters);
        let choices = [OPT_OUT, OPT_IN]
            .into_iter()
            .flat_map(|list| list.split('|'));
        let part = choices.chain(subjects()).find(|word| {
            let joined = word.replace(' ', "");
            let rest = unknown.strip_prefix(&joined);
            let rest = rest.or_else(|| unknown.strip_suffix(&joined));
            rest.is_some_and(|rest| {
                !is_in(word, COMMON_PARTS) || is_in(rest, AFFIXES) || rest.len() >= LONG_WORD_CHARS
            })
        });
        self.known.extend(part);
        self.unknown_chars += characters.len();
        self
    }

    /// Whether it has a word of `list`.
    pub(super) fn has(&self, list: &str) -> bool {
        self.known.iter().any(|word| is_in(word, list))
    }

    /// Whether it has nothing but media and words of `lists`.
    pub(super) fn has_only(&self, lists: &[&str]) -> bool {
        let media = MEDIA.map(|(_, list)| list);
        let is_listed = |word: &&str| {
            let mut all = lists.iter().chain(&media).chain([&NEUTRAL]);
            all.any(|list| is_in(word, list))
        };
        self.is_understood() && self.known.iter().all(is_listed)
    }

    /// Whether the last word that has a meaning is in `list`.
    pub(super) fn ends_with(&self, list: &str) -> bool {
        let last = self.known.iter().rfind(|word| !is_in(word, NEUTRAL));
        last.is_some_and(|word| is_in(word, list))
    }

    /// Whether it has several known words.
    pub(super) fn is_phrase(&self) -> bool {
        self.known.len() > 1
    }

    fn is_understood(&self) -> bool {
        self.unknown_chars == 0
    }

    /// Whether it names marketing or a medium.
    pub(super) fn names_marketing(&self) -> bool {
        self.has(MARKETING) || MEDIA.iter().any(|(_, list)| self.has(list))
    }

    /// Whether it names marketing, a medium, messages or a prohibition.
    pub(super) fn has_subject(&self) -> bool {
        subjects().any(|word| self.known.contains(&word))
    }

    /// Whether each of its subjects can describe a sale too.
    pub(super) fn may_describe_sale(&self) -> bool {
        !self.has(NEGATED) && subjects().all(|word| !self.has(word) || is_in(word, SALES))
    }

    /// Whether it states a fact about an address or a message, and no choice.
    pub(super) fn is_fact(&self) -> bool {
        let has_fact = self.has(FACTS) || self.has(UNRELATED) || self.has("has|有");
        has_fact
            && !self.has("newsletter")
            && self.has_only(&[FACTS, UNRELATED, MESSAGES, CONNECTING])
    }

    /// The only medium that it names, or all. An unknown word may be another medium.
    pub(super) fn medium(&self) -> Medium {
        let named = Vec::from_iter(MEDIA.into_iter().filter(|(_, list)| self.has(list)));
        match named[..] {
            [(medium, _)] if self.is_understood() => medium,
            _ => Medium::All,
        }
    }

    /// What "yes" means, if the name leaves no doubt.
    pub(super) fn polarity(&self) -> Option<Polarity> {
        use AnswerWord::{Agreement, Negation, Receive, Refusal};
        // "No" also abbreviates "number", as in `phone_no_opt_in`.
        if !self.is_understood() || ["no", FACTS, BLOCKS].iter().any(|list| self.has(list)) {
            return None;
        }
        let parts = Vec::from_iter(self.known.iter().map(|word| AnswerWord::of(word)));
        let answer = Vec::from_iter(parts.iter().flatten().copied());
        match answer[..] {
            // A `marketing_flag` may mark either choice.
            [] if self.has("is|flag|标识") => None,
            _ if answer.iter().all(|one| matches!(one, Agreement | Receive)) => {
                Some(Polarity::OptIn)
            }
            [Negation, Refusal] => {
                let is_adjacent = parts
                    .windows(2)
                    .any(|two| two == [Some(Negation), Some(Refusal)]);
                is_adjacent.then_some(Polarity::OptIn)
            }
            [Negation] => self.has("do not").then_some(Polarity::OptOut),
            [Refusal]
            | [Refusal | Negation, Receive]
            | [Negation, Agreement]
            | [Negation, Agreement, Receive] => Some(Polarity::OptOut),
            _ => None,
        }
    }
}

/// The words that make a yes/no column a possible consent.
fn subjects() -> impl Iterator<Item = &'static str> {
    let lists = MEDIA
        .map(|(_, list)| list)
        .into_iter()
        .chain([MARKETING, MESSAGES, BLOCKS, "do not"]);
    lists.flat_map(|list| list.split('|'))
}

/// The words of a name or value in lower case, separated by one space.
pub(super) fn words(text: &str) -> String {
    let mut spaced = String::new();
    for character in text.chars() {
        if character.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if character.is_alphanumeric() {
            character
        } else {
            ' '
        });
    }
    Vec::from_iter(spaced.split_whitespace())
        .join(" ")
        .to_lowercase()
}

/// `label` without the negative alternative of a Chinese question, as in 愿不愿意 and 同意/不同意.
fn without_alternative(label: &str) -> String {
    if let Some((before, after)) = label.split_once('不') {
        let ends = after
            .char_indices()
            .map(|(at, character)| at + character.len_utf8());
        let mut repeated = ends.map(|end| &after[..end]);
        if let Some(rest) = repeated.find_map(|start| before.trim_end().strip_suffix(start)) {
            return format!("{rest}{after}");
        }
    }
    label.to_owned()
}

pub(super) fn is_in(text: &str, list: &str) -> bool {
    list.split('|').any(|word| word == text)
}
