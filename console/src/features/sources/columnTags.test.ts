// Which tags the columns of a customer table become.
import { expect, test } from "vitest";
import { offeredTags, type SourceColumn, tagDocuments } from "./columnTags";

function column(name: string, type: string, distinct: number, ...samples: string[]): SourceColumn {
  return {
    name,
    header: name.toUpperCase(),
    type,
    samples,
    values: 3000,
    distinct,
    sensitive: false,
  };
}

const roles = (...columns: SourceColumn[]) => offeredTags(columns).map(({ role }) => role);
const context = { table: "members", folder: "Members", language: "en", taken: ["city"] };

test("one column is the customer's name, and numbers and free text are unique text", () => {
  expect(roles(column("昵称", "text", 90), column("姓名", "text", 300))).toEqual(["code", "name"]);
  expect(roles(column("顾问姓名", "text", 40), column("门店编号", "int", 9))).toEqual([
    "value",
    "value",
  ]);
  expect(roles(column("first_name", "text", 80))).toEqual(["name"]);
  expect(roles(column("积分", "int", 2900), column("工号", "int", 90))).toEqual(["value", "code"]);
  expect(roles(column("城市", "text", 350), column("推荐码", "text", 2900))).toEqual([
    "value",
    "code",
  ]);
});

test("a first and a last name are joined to the customer's name", () => {
  const offered = offeredTags([column("first_name", "text", 80), column("surname", "text", 60)]);
  const sql = expect.stringContaining(`concat_ws(' ', "first_name", "surname")`);
  expect(tagDocuments(offered, context).map((json) => JSON.parse(json))).toMatchObject([
    { tag: "full_name", text: "name", sql },
    { tag: "first_name", text: "code" },
    { tag: "surname", text: "code" },
  ]);
});

test("the chosen tags get free names, and a birthday also gives the age", () => {
  const columns = [
    column("name", "text", 900),
    column("city", "text", 9),
    column("gender", "text", 2, "M", "F", "M"),
    column("birthday", "date", 900),
  ];
  const offered = offeredTags(columns, { birthday: { on: false } });
  const documents = tagDocuments(offered, context).map((json) => JSON.parse(json));
  expect(documents).toMatchObject([
    { tag: "name", source: "members.name", kind: "text", text: "name", refresh: "on_load" },
    { tag: "city_2", source: "members.city", display: { en: "CITY" }, category: "Members" },
    {
      tag: "gender",
      values: [
        { value: "F", display: { zh: "女" } },
        { value: "M", display: { zh: "男" } },
      ],
    },
    { tag: "age", kind: "int", sql: expect.stringContaining('max("birthday")') },
  ]);
  expect(tagDocuments(offeredTags(columns, {}, false), context)).toEqual([]);
});
