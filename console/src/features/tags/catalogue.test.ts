import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TagSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type Filters, filterTags, folderTree, inFolder, stateOf, UNFILED } from "./catalogue";

const tag = (init: MessageInitShape<typeof TagSchema>) => create(TagSchema, init);
const city = tag({
  name: "city",
  category: "基础/地域",
  display: { zh: "常驻城市" },
  level: "base",
  newest: {},
});
const spend = tag({
  name: "spend",
  category: " 消费 / 价值/",
  owner: "growth",
  newest: {},
  failing: { error: "x" },
});
const power = tag({ name: "power", category: "消费能力", description: "生命周期 Highest ticket" });
const loose = tag({ name: "loose", newest: {}, failing: { overtakenBy: 2n } });
const tags = [city, spend, power, loose];

function names(filters: Partial<Filters>, byValue: string[] = []): string[] {
  const all = { search: "", level: "", owner: "", sensitivity: "", state: "", ...filters };
  return filterTags(tags, all, new Set(byValue)).map(({ name }) => name);
}

test("folders stay in the tree while their counts follow the filter", () => {
  const tree = folderTree(tags, [spend], "zh");
  expect(tree.map(({ path, count }) => [path, count])).toEqual([
    ["基础", 0],
    ["消费", 1],
    ["消费能力", 0],
  ]);
  expect(tree[1]?.children).toEqual([{ name: "价值", path: "消费/价值", count: 1, children: [] }]);
});

test("a folder contains its subfolders, but not folders whose names it starts", () => {
  expect(tags.filter((each) => inFolder(each, "消费"))).toEqual([spend]);
  expect(tags.filter((each) => inFolder(each, UNFILED))).toEqual([loose]);
  expect(tags.filter((each) => inFolder(each, ""))).toEqual(tags);
});

test("search finds names, initials, descriptions and values", () => {
  expect(names({ search: "SPE" })).toEqual(["spend"]);
  expect(names({ search: "czcs" })).toEqual(["city"]);
  expect(names({ search: "highest" })).toEqual(["power"]);
  expect(names({ search: "smzq" })).toEqual([]);
  expect(names({ search: "上海" }, ["city"])).toEqual(["city"]);
});

test("filters combine with each other and with the search", () => {
  expect(tags.map(stateOf)).toEqual(["published", "failing", "neverRun", "published"]);
  expect(names({ state: "published", level: "base" })).toEqual(["city"]);
  expect(names({ search: "上海", owner: "growth" }, ["city"])).toEqual([]);
});
