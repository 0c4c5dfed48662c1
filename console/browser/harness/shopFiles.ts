// A fictional shop's files, as a marketer gets them: a members sheet and two overlapping exports of
// orders. `writeShopFiles.mjs` writes them to a directory.
import { crc32, deflateRawSync } from "node:zlib";

export interface ShopFile {
  name: string;
  buffer: Buffer;
}

export interface Order {
  number: string;
  /** In E.164 form. Empty: the customer gave none, so the order is a guest's. */
  phone: string;
  daysAgo: number;
  cents: number;
  isRefunded: boolean;
  cells: string[];
}

const WORDS = {
  zh: {
    files: ["会员名单", "订单明细"],
    members: "会员卡号,姓名,手机号,性别,生日,城市,所属门店,会员等级,注册日期",
    orders: "订单号,下单时间,手机号,门店,品类,商品名称,数量,实付金额（元）,订单状态",
    family: "王,李,张,刘,陈,杨,黄,周,林,高",
    given: "欣,雪芳,敏,婷静,璐,莹,娜,怡,伟,磊,子涵,晓燕",
    genders: "女,女,女,男",
    stores: "上海/上海静安店,上海/上海徐汇店,北京/北京朝阳店,杭州/杭州湖滨店,成都/成都太古里店",
    levels: "普通,普通,普通,银卡,银卡,金卡,钻石",
    products: "护肤/修护面霜,护肤/玻尿酸精华,彩妆/丝绒口红,彩妆/粉底液,香氛/淡香水",
    states: ["已完成", "已退款"],
  },
  en: {
    files: ["members", "orders"],
    members: "Member No,Name,Phone,Gender,Birthday,City,Home Store,Tier,Signup Date",
    orders: "Order No,Order Time,Phone,Store,Category,Product Name,Quantity,Amount,Status",
    family: "Smith,Garcia,Chen,Miller,Patel,Brown,Kim,Lopez,Clark,Young",
    given: "Emma,Olivia,Mia,Ava,Sofia,Grace,Nora,Zoe,Liam,Noah,Ethan,Chloe",
    genders: "female,female,female,male",
    stores: "New York/SoHo,New York/Midtown,Chicago/River North,Austin/Domain,Seattle/Ballard",
    levels: "Basic,Basic,Basic,Silver,Silver,Gold,Diamond",
    products: "Skin care/Cream,Skin care/Serum,Makeup/Lipstick,Makeup/Foundation,Fragrance/Cologne",
    states: ["completed", "refunded"],
  },
};
const PRICES = [520, 399, 239, 369, 680];
const DAY_MS = 86_400_000;
/** The first export ends this many days ago, and the second starts two weeks before that. */
const FIRST_EXPORT_AGE = 8;
const OVERLAP_DAYS = 14;

/** The same numbers in [0, 1) on every run. */
export function randomNumbers(seed = 44): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}

/** What Excel and many Chinese systems write. Node can only decode it. */
export function gb18030(text: string): Buffer {
  const [decoder, codes] = [new TextDecoder("gb18030"), new Map<string, number[]>()];
  for (let first = 0x81; first <= 0xfe; first += 1) {
    for (let second = 0x40; second <= 0xfe; second += 1) {
      codes.set(decoder.decode(Uint8Array.of(first, second)), [first, second]);
    }
  }
  return Buffer.from([...text].flatMap((letter) => codes.get(letter) ?? [letter.charCodeAt(0)]));
}

function zip(entries: Record<string, string>): Buffer {
  const fields = (...sized: [2 | 4, number][]) =>
    Buffer.concat(
      sized.map(([size, value]) => {
        const field = Buffer.alloc(size);
        field.writeUIntLE(value, 0, size);
        return field;
      }),
    );
  let [files, directory] = [Buffer.alloc(0), Buffer.alloc(0)];
  for (const [path, text] of Object.entries(entries)) {
    const [name, plain] = [Buffer.from(path), Buffer.from(text)];
    const packed = deflateRawSync(plain);
    // Version 2.0, no flags, deflate, 1980-01-01, the checksum and the lengths.
    const shared = Buffer.concat([
      fields([2, 20], [2, 0], [2, 8], [2, 0], [2, 0x21], [4, crc32(plain)]),
      fields([4, packed.length], [4, plain.length], [2, name.length], [2, 0]),
    ]);
    const place = fields([2, 0], [2, 0], [2, 0], [4, 0], [4, files.length]);
    directory = Buffer.concat([directory, fields([4, 0x02014b50], [2, 20]), shared, place, name]);
    files = Buffer.concat([files, fields([4, 0x04034b50]), shared, name, packed]);
  }
  const count = Object.keys(entries).length;
  const end = fields([4, 0x06054b50], [4, 0], [2, count], [2, count]);
  const extent = fields([4, directory.length], [4, files.length], [2, 0]);
  return Buffer.concat([files, directory, end, extent]);
}

type Cell = string | number | Date;

/** A workbook with one sheet. No text may contain a character that XML reserves. */
export function workbook(sheet: string, rows: Cell[][]): Buffer {
  const schemas = "http://schemas.openxmlformats.org";
  const main = `xmlns="${schemas}/spreadsheetml/2006/main"`;
  const related = `${schemas}/officeDocument/2006/relationships`;
  const relations = (...parts: [string, string][]) =>
    `<Relationships xmlns="${schemas}/package/2006/relationships">${parts
      .map(([type, to]) => `<Relationship Id="${type}" Type="${related}/${type}" Target="${to}"/>`)
      .join("")}</Relationships>`;
  const part = (path: string, type: string) =>
    `<Override PartName="/xl/${path}.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.${type}+xml"/>`;
  function cell(value: Cell, column: number, row: number): string {
    const at = `r="${String.fromCharCode(65 + column)}${row + 1}"`;
    // Excel counts days from 1899-12-30.
    if (value instanceof Date) return `<c ${at} s="1"><v>${+value / DAY_MS + 25_569}</v></c>`;
    if (typeof value === "number") return `<c ${at}><v>${value}</v></c>`;
    return value && `<c ${at} t="inlineStr"><is><t>${value}</t></is></c>`;
  }
  const data = rows.map(
    (cells, row) =>
      `<row r="${row + 1}">${cells.map((one, at) => cell(one, at, row)).join("")}</row>`,
  );
  return zip({
    "[Content_Types].xml": `<Types xmlns="${schemas}/package/2006/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>${part("workbook", "sheet.main")}${part("styles", "styles")}${part("worksheets/sheet1", "worksheet")}</Types>`,
    "_rels/.rels": relations(["officeDocument", "xl/workbook.xml"]),
    "xl/workbook.xml": `<workbook ${main} xmlns:r="${related}"><sheets><sheet name="${sheet}" sheetId="1" r:id="worksheet"/></sheets></workbook>`,
    "xl/_rels/workbook.xml.rels": relations(
      ["worksheet", "worksheets/sheet1.xml"],
      ["styles", "styles.xml"],
    ),
    "xl/styles.xml": `<styleSheet ${main}><fonts><font/></fonts><fills><fill><patternFill patternType="none"/></fill></fills><borders><border/></borders><cellStyleXfs><xf/></cellStyleXfs><cellXfs><xf numFmtId="0"/><xf numFmtId="14" applyNumberFormat="1"/></cellXfs></styleSheet>`,
    "xl/worksheets/sheet1.xml": `<worksheet ${main}><cols><col min="1" max="9" width="16" customWidth="1"/></cols><sheetData>${data.join("")}</sheetData></worksheet>`,
  });
}

interface Options {
  language?: "zh" | "en";
  /** As `YYYY-MM-DD`. The newest orders are from the day before. */
  today?: string;
  memberCount?: number;
}

export function shopFiles({ language = "zh", today, memberCount = 600 }: Options = {}) {
  const [words, random] = [WORDS[language], randomNumbers()];
  const below = (limit: number) => Math.floor(random() * limit);
  const pick = (list: string) => list.split(",")[below(list.split(",").length)] ?? "";
  const midnight = Date.parse(today ?? new Date().toISOString().slice(0, 10));
  const day = (daysAgo: number) => new Date(midnight - daysAgo * DAY_MS);
  const digits = (daysAgo: number) => day(daysAgo).toISOString().slice(0, 10).replaceAll("-", "");

  // One buyer in twenty is not a member.
  const people = Array.from({ length: Math.floor(memberCount * 1.05) }, (_, index) => {
    // The English numbers are in the range that is reserved for fiction.
    const area = [212, 213, 312, 415, 512, 617, 206, 305, 404, 702][Math.floor(index / 100) % 10];
    const local =
      language === "zh"
        ? `1990000${String(index).padStart(4, "0")}`
        : `${area}55501${String(index % 100).padStart(2, "0")}`;
    const phone = `${language === "zh" ? "+86" : "+1"}${local}`;
    const [city = "", store = ""] = pick(words.stores).split("/");
    return { local, phone, city, store, joined: 30 + below(600), level: pick(words.levels) };
  });
  const members = people.slice(0, memberCount).map((person, index): Cell[] => {
    const { local, phone, city, store, level, joined } = person;
    const [family, given] = [pick(words.family), pick(words.given)];
    const name = language === "zh" ? family + given : `${given} ${family}`;
    // Typed by many hands.
    const written = [Number(local), local, phone, local.replace(/(...)(.+)(....)/, "$1 $2 $3")];
    const birthday = below(10) === 0 ? "" : day(7_000 + below(13_000));
    const about = [pick(words.genders), birthday, city, store, level, day(joined)];
    return [`VIP${100_001 + index}`, name, written[below(4)] ?? local, ...about];
  });

  const purchases = people.flatMap((person, index) => {
    // Half of the customers have stopped buying. Some of them return in the last week.
    const last = index % 2 === 0 ? 1 : Math.floor(person.joined * (0.4 + random() / 2));
    const count = index < memberCount ? below(3) + below(3) * below(4) : 1;
    const ages = Array.from({ length: count }, () => last + below(person.joined - last));
    if (index % 10 === 1) ages.push(1 + below(FIRST_EXPORT_AGE - 1));
    return ages.map((daysAgo) => ({ person, daysAgo, minute: 600 + below(660) }));
  });
  purchases.sort((a, b) => b.daysAgo - a.daysAgo || a.minute - b.minute);
  const orders = purchases.map(({ person, daysAgo, minute }, index): Order => {
    const [product, quantity, isAnonymous] = [
      below(PRICES.length),
      1 + below(2),
      index % 400 === 7,
    ];
    const cents = (PRICES[product] ?? 0) * quantity * (100 - 5 * below(4));
    const number = `${digits(daysAgo)}${String(index).padStart(10, "0")}`;
    const date = digits(daysAgo).replace(/(....)0?(..?)(..)$/, (_, y, m, d) => `${y}/${+m}/${+d}`);
    const time = `${date} ${Math.floor(minute / 60)}:${String(minute % 60).padStart(2, "0")}`;
    const bought = words.products.split(",")[product]?.split("/") ?? [];
    const isRefunded = index % 40 === 3;
    const state = words.states[Number(isRefunded)] ?? "";
    const cells = [number, time, isAnonymous ? "" : person.local, person.store, ...bought];
    cells.push(String(quantity), (cents / 100).toFixed(2), state);
    return { number, phone: isAnonymous ? "" : person.phone, daysAgo, cents, isRefunded, cells };
  });

  function exported(oldest: number, newest: number) {
    const rows = orders.filter(({ daysAgo }) => daysAgo <= oldest && daysAgo >= newest);
    const text = `${[words.orders, ...rows.map(({ cells }) => cells.join(","))].join("\r\n")}\r\n`;
    const buffer = language === "zh" ? gb18030(text) : Buffer.from(text);
    return { name: `${words.files[1]}_${digits(newest)}.csv`, buffer, rows };
  }
  const sheet = words.files[0] ?? "";
  return {
    members: {
      name: `${sheet}.xlsx`,
      buffer: workbook(sheet, [words.members.split(","), ...members]),
      rows: people.slice(0, memberCount),
    },
    orders: exported(Number.POSITIVE_INFINITY, FIRST_EXPORT_AGE),
    nextOrders: exported(FIRST_EXPORT_AGE + OVERLAP_DAYS, 1),
  };
}
