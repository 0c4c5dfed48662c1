/** Text search that also accepts the pinyin initials of Chinese text: `smzq` finds 生命周期. */

const collator = new Intl.Collator("zh-u-co-pinyin");

/** The first character of each initial in the collator's order, so no dictionary is needed. */
const FIRST_CHARACTERS = [..."吖八嚓咑妸发旮哈丌咔垃妈拏喔妑七呥仨他屲夕丫帀"];
const LETTERS = "abcdefghjklmnopqrstwxyz";

/** Common characters whose readings have different initials. The collator knows only one. */
const POLYPHONES: Record<string, string> = {
  长: "cz",
  重: "zc",
  行: "xh",
  调: "dt",
  会: "hk",
  乐: "ly",
  朝: "cz",
  厦: "xs",
  藏: "cz",
  传: "cz",
  弹: "td",
  便: "bp",
};

const HAN = /\p{Script=Han}/u;
const cache = new Map<string, string>(Object.entries(POLYPHONES));

/** The possible initials of a Chinese character; empty for any other character. */
function initialsOf(character: string): string {
  let found = cache.get(character);
  if (found === undefined) {
    const position = HAN.test(character)
      ? FIRST_CHARACTERS.findLastIndex((first) => collator.compare(character, first) >= 0)
      : -1;
    found = LETTERS.charAt(position);
    cache.set(character, found);
  }
  return found;
}

/** The text in lower case, with each Chinese character replaced by its usual initial. */
export function initials(text: string): string {
  return [...text.toLowerCase()].map((character) => initialsOf(character)[0] ?? character).join("");
}

function containsWord(text: string, word: string): boolean {
  if (text.includes(word)) return true;
  if (!HAN.test(text)) return false;
  const characters = [...text.replaceAll(" ", "")];
  const wanted = [...word];
  return characters.some((_, start) =>
    wanted.every((letter, offset) => {
      const character = characters[start + offset];
      return (
        character !== undefined && (character === letter || initialsOf(character).includes(letter))
      );
    }),
  );
}

/** Whether every word of the query occurs in one of the texts, as written or as initials. */
export function matches(query: string, ...texts: string[]): boolean {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  return words.every((word) => texts.some((text) => containsWord(text.toLowerCase(), word)));
}
