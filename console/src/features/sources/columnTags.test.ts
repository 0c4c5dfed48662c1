// Which tags the columns of a customer table become.
import { expect, test } from "vitest";
import { offeredTags, type SourceColumn, tagDocuments } from "./columnTags";

function column(name: string, type: string, meaning = "", ...samples: string[]): SourceColumn {
  return { name, header: name.toUpperCase(), type, samples, meaning };
}

const roles = (...columns: SourceColumn[]) => offeredTags(columns).map(({ role }) => role);
const context = { table: "members", folder: "Members", language: "en", taken: ["city"] };

test("a column gets the role of its meaning, if its type allows that", () => {
  const columns = [column("昵称", "text", "code"), column("姓名", "text", "name")];
  expect(roles(...columns, column("城市", "text"))).toEqual(["code", "name", "value"]);
  expect(roles(column("first_name", "text", "first_name"))).toEqual(["name"]);
  expect(roles(column("卡号", "date", "code"))).toEqual(["value"]);
});

test("a first and a last name are joined to the customer's name", () => {
  const offered = offeredTags([
    column("first_name", "text", "first_name"),
    column("surname", "text", "last_name"),
  ]);
  const sql = expect.stringContaining(`concat_ws(' ', "first_name", "surname")`);
  expect(tagDocuments(offered, context).map((json) => JSON.parse(json))).toMatchObject([
    { tag: "full_name", text: "name", sql },
    { tag: "first_name", text: "code" },
    { tag: "surname", text: "code" },
  ]);
});

test("the chosen tags get free names, and a birthday also gives the age", () => {
  const columns = [
    column("name", "text", "name"),
    column("city", "text"),
    column("gender", "text", "gender", "M", "F", "M"),
    column("birthday", "date", "birthday"),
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
