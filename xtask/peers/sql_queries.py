"""Seeded random SQL: joins, set operations, subqueries and windows.

Every table and subquery has the columns of `COLUMNS`, so they combine freely. Every query has
one correct result, apart from the order of its rows.
"""

from random import Random

COLUMNS = ("oneid", "a", "b", "s")
TABLES = ("t", "u", "v", "w")
JOINS = ("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN")


def columns(alias: str) -> str:
    return ", ".join(f"{alias}.{name}" for name in COLUMNS)


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.aliases = 0

    def pick(self, *choices: str) -> str:
        return self.random.choice(choices)

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def query(self, depth: int) -> str:
        forms = [self.select, self.select, self.select, self.join, self.using, self.set_operation]
        forms += [self.grouped, self.window, self.limited, self.repeated, self.shared]
        return self.random.choice(forms)(depth)

    def alias(self) -> str:
        self.aliases += 1
        return f"x{self.aliases}"

    def source(self, depth: int) -> tuple[str, str]:
        """An item of FROM, and its alias."""
        alias = self.alias()
        if depth > 0 and self.chance(0.5):
            return f"({self.query(depth - 1)}) {alias}", alias
        return f"{self.pick(*TABLES)} {alias}", alias

    def number(self, *aliases: str) -> str:
        first, second = (f"{self.pick(*aliases)}.{self.pick('a', 'b')}" for _ in range(2))
        if self.chance(0.7):
            return first
        return self.pick(
            f"{first} + {second}",
            f"{first} * 2",
            f"coalesce({first}, 0)",
            f"nullif({first}, 1)",
            f"CASE WHEN {first} > 1 THEN {second} ELSE 2 END",
            "2",
        )

    def listed(self, value: str, other: str) -> str:
        items = self.pick("1, 2", "0, 3", "1, NULL", f"0, {other}")
        chain = f"({value} = 0 OR {value} = 3)"
        return self.pick(f"{value} IN ({items})", f"{value} NOT IN ({items})", chain)

    def comparison(self, *aliases: str) -> str:
        left = self.number(*aliases)
        lists = [self.listed(left, self.number(*aliases)) for _ in range(2)]
        return self.pick(
            f"{left} {self.pick('=', '<', '>=', '<>')} {self.random.randrange(4)}",
            f"{left} {self.pick('=', '<', '<>')} {self.number(*aliases)}",
            f"({left}) IS {self.pick('', 'NOT ')}NULL",
            f"(({left}) IS {self.pick('', 'NOT ')}DISTINCT FROM ({self.number(*aliases)}))",
            lists[0],
            f"({lists[0]} {self.pick('AND', 'OR')} {lists[1]})",
            f"{self.pick(*aliases)}.s {self.pick('=', '<>')} 'x'",
        )

    def link(self, left: str, right: str) -> str:
        same = f"{left}.oneid = {right}.oneid"
        return self.pick(
            same,
            same,
            f"{left}.s = {right}.s",
            f"{self.number(left)} = {self.number(right)}",
            f"{same} AND {self.comparison(left, right)}",
            f"{left}.a < {right}.b",
        )

    def inner_rows(self, depth: int, outer: str) -> tuple[str, str]:
        """FROM and WHERE of a subquery that may be correlated, and its alias."""
        source, alias = self.source(depth - 1)
        conditions = [self.link(alias, outer)] if self.chance(0.5) else []
        if self.chance(0.5):
            conditions.append(self.condition(depth - 1, alias))
        where = f" WHERE {' AND '.join(conditions)}" if conditions else ""
        return f"FROM {source}{where}", alias

    def aggregate(self, alias: str) -> str:
        call = self.pick("sum(", "min(", "max(", "count(", "count(DISTINCT ")
        return "count(*)" if self.chance(0.25) else f"{call}{self.number(alias)})"

    def scalar(self, depth: int, outer: str) -> str:
        rows, alias = self.inner_rows(depth, outer)
        value = self.aggregate(alias)
        having = " HAVING count(*) < 3" if self.chance(0.1) else ""
        return f"(SELECT {self.pick(value, value, f'coalesce({value}, 1)')} {rows}{having})"

    def membership(self, depth: int, outer: str) -> str:
        if self.chance(0.05):
            joined = f"FROM {self.source(0)[0]} JOIN {self.source(0)[0]} USING (oneid)"
            return self.pick(
                f"{outer}.oneid IN (SELECT oneid {joined})",
                f"EXISTS (SELECT 1 {joined} WHERE oneid = {outer}.oneid)",
            )
        rows, alias = self.inner_rows(depth, outer)
        left = self.number(outer)
        right = self.number(alias)
        if self.chance(0.15):
            right = self.aggregate(alias)
            rows += self.pick("", f" GROUP BY {alias}.s", " HAVING count(*) < 2")
        elif self.chance(0.3):
            name = self.pick("oneid", "s")
            left, right = (f"{table}.{name}" for table in (outer, alias))
        if self.chance(0.05):
            rows += f" ORDER BY 1 NULLS LAST LIMIT 2{self.pick('', ' OFFSET 1')}"
        test = self.pick("EXISTS", "NOT EXISTS", f"{left} IN", f"{left} NOT IN")
        return f"{test} (SELECT {right} {rows})"

    def condition(self, depth: int, *aliases: str) -> str:
        if self.chance(0.25):
            first, second = (self.condition(depth, *aliases) for _ in range(2))
            return self.pick(
                f"({first} OR {second})",
                f"({first} OR {second})",
                f"({first} AND {second})",
                f"(NOT ({first} {self.pick('AND', 'OR')} {second}))",
                f"(({first}) IS {self.pick('NULL', 'NOT TRUE', 'FALSE')})",
            )
        if depth < 0 or self.chance(0.55):
            return self.comparison(*aliases)
        outer = self.pick(*aliases)
        if self.chance(0.25):
            return f"{self.number(outer)} {self.pick('=', '<', '>=')} {self.scalar(depth, outer)}"
        return self.membership(depth, outer)

    def where(self, depth: int, *aliases: str) -> str:
        return f" WHERE {self.condition(depth - 1, *aliases)}" if self.chance(0.5) else ""

    def items(self, value: str, *aliases: str) -> str:
        return (
            f"{self.pick('', '', '', 'DISTINCT ')}{self.pick(*aliases)}.oneid, "
            f"{self.number(*aliases)} AS a, {value} AS b, {self.pick(*aliases)}.s"
        )

    def select(self, depth: int) -> str:
        source, alias = self.source(depth)
        value = self.scalar(depth, alias) if self.chance(0.15) else self.number(alias)
        condition = self.condition(depth, alias)
        return f"SELECT {self.items(value, alias)} FROM {source} WHERE {condition}"

    def join(self, depth: int) -> str:
        sources, first = self.source(depth)
        aliases = [first]
        for _ in range(self.random.randint(1, 2)):
            source, alias = self.source(depth - 1)
            sources += f" {self.pick(*JOINS)} {source} ON {self.link(self.pick(*aliases), alias)}"
            aliases.append(alias)
        items = self.items(self.number(*aliases), *aliases)
        return f"SELECT {items} FROM {sources}{self.where(depth, *aliases)}"

    def using(self, depth: int) -> str:
        sources, first = self.source(depth)
        if self.chance(0.15):
            other, alias = self.source(0)
            return (
                f"SELECT * FROM (SELECT oneid, a FROM {sources}) {first} "
                f"NATURAL {self.pick(*JOINS)} (SELECT b, oneid, s FROM {other}) {alias}"
            )
        aliases = [first]
        key = self.pick("oneid", "oneid", "oneid, s")
        for _ in range(self.random.randint(1, 3)):
            source, alias = self.source(0)
            sources += f" {self.pick(*JOINS)} {source} USING ({key})"
            aliases.append(alias)
        rows = f"FROM {sources}{self.where(0, *aliases)}"
        number = self.number(*aliases)
        return self.pick(
            f"SELECT {self.items(number, *aliases)} {rows}",
            f"SELECT oneid, {first}.a, {number} AS b, {aliases[-1]}.s {rows}",
            f"SELECT oneid, count(*) AS a, max({number}) AS b, 'x' AS s {rows} GROUP BY oneid",
        )

    def set_operation(self, depth: int) -> str:
        def operand() -> str:
            source, alias = self.source(depth)
            values = self.pick(f"{alias}.a, 1 AS b, 'x' AS s", f"1 AS a, 1 AS b, {alias}.s")
            return f"SELECT {alias}.oneid, {values} FROM {source}{self.where(0, alias)}"

        sql = operand()
        for _ in range(self.random.randint(1, 2)):
            operator = self.pick("UNION", "INTERSECT", "EXCEPT") + self.pick("", " ALL")
            sql += f" {operator} {operand()}"
        return sql

    def grouped(self, depth: int) -> str:
        source, alias = self.source(depth)
        keys = self.random.sample(["oneid", "s"], self.random.randint(0, 2))
        oneid, text = (
            f"{alias}.{name}" if name in keys else f"min({alias}.{name}) AS {name}"
            for name in ("oneid", "s")
        )
        sql = f"SELECT {oneid}, {self.aggregate(alias)} AS a, {self.aggregate(alias)} AS b, {text}"
        sql += f" FROM {source}{self.where(depth, alias)}"
        if keys:
            listed = ", ".join(f"{alias}.{name}" for name in keys)
            sql += f" GROUP BY {self.pick(listed, listed, f'ROLLUP ({listed})')}"
        return sql + self.pick("", "", f" HAVING {self.aggregate(alias)} > 1")

    def order(self, alias: str, keys: int) -> str:
        return "ORDER BY " + ", ".join(
            f"{alias}.{name} {self.pick('ASC', 'DESC')} NULLS {self.pick('FIRST', 'LAST')}"
            for name in self.random.sample(COLUMNS, keys)
        )

    def window(self, depth: int) -> str:
        source, alias = self.source(depth)
        partition = self.pick("", f"PARTITION BY {alias}.oneid", f"PARTITION BY {alias}.s")
        total = f"{partition} {self.order(alias, len(COLUMNS))}"
        call = f"{self.pick('sum', 'count', 'min', 'max')}({self.number(alias)})"
        of_peers = self.pick("rank()", "dense_rank()", call)
        value = self.pick(
            f"{of_peers} OVER ({partition} {self.order(alias, 1)})",
            f"{self.pick('row_number()', 'ntile(3)')} OVER ({total})",
            f"{self.pick('lag', 'lead', 'first_value')}({alias}.a) OVER ({total})",
            f"{call} OVER ({total} ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING)",
            f"{call} OVER ({partition})",
        )
        return f"SELECT {self.items(value, alias)} FROM {source}{self.where(depth, alias)}"

    def limited(self, depth: int) -> str:
        source, alias = self.source(depth)
        limit = f"LIMIT {self.random.randrange(9)}{self.pick('', ' OFFSET 2')}"
        return f"SELECT {columns(alias)} FROM {source} {self.order(alias, len(COLUMNS))} {limit}"

    def repeated(self, depth: int) -> str:
        """The same projection several times over."""
        sql, alias = self.source(depth)
        name = self.pick("", alias)
        items = f"{alias}.oneid, {alias}.a * 2 AS a" if name else "oneid, a * 2 AS a"
        for _ in range(2):
            sql = f"(SELECT {items}, b, s FROM {sql}) {name}"
        return f"SELECT {items}, b, s FROM {sql}"

    def shared(self, depth: int) -> str:
        """A WITH query that is read twice."""
        name, left, right = (self.alias() for _ in range(3))
        return (
            f"WITH {name} AS ({self.select(depth - 1)}) "
            f"SELECT {self.items(self.number(right), left, right)} FROM {name} {left} "
            f"{self.pick(*JOINS)} {name} {right} ON {self.link(left, right)}"
        )
