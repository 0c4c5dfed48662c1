//! Random queries that blocks can compute, and that have one right result.

use rand::RngExt;
use rand::rngs::StdRng;

/// A symbol, and its alternatives between semicolons. Those before `=>` end the recursion.
///
/// All `<rows>` have the `<columns>`. Rows that tie in `<total_order>` differ only in `price`,
/// which no expression reads.
const RULES: &str = "
columns: oneid, kind, ts, amount, qty, price, day
left: x.oneid, x.kind, x.ts, x.amount, x.qty, x.price, x.day
both: x.oneid, y.kind, x.ts, y.amount, x.qty, y.price, y.day
op: =; <>; <; <=; >; >=
int: qty; qty; hour(ts); length(kind) => CAST(<int> + 2 AS INT); coalesce(<int>, -1);
  nullif(<int>, 1); CASE WHEN <condition> THEN <int> ELSE 7 END;
  datediff(<time>, DATE '2026-03-01');
  <day_part>(<time>); CAST(date_part('<part>', <time>) AS BIGINT); days_between(day, <time>);
  datediff('<unit>', TIMESTAMP '2026-02-27 13:00:00', <time>); CASE kind WHEN 'pay' THEN <int> END
day_part: year; quarter; month; day; dayofweek; weekday; isodow; dayofyear; weekofyear; unix_date;
  hour; minute
part: day; dow; doy; isodow; month; quarter; week; year; hour; minute
unit: day; week; month; quarter; year; hour
number: amount; amount; qty => <int>; <number> + <number>; <number> - 0.005; 3 - <number>;
  amount * <int>; <number> / <number>; <number> / -7; abs(<number>); <int> % 3; -amount;
  round(<number>, 1); CAST(<int> AS DECIMAL(20, 3)); TRY_CAST(<number> AS DECIMAL(3, 1));
  CASE WHEN <condition> THEN amount WHEN <condition> THEN 0 END; greatest(amount, qty)
wide: qty * 2305843009213693952; 9223372036854775805 - qty; abs(qty - 9223372036854775806);
  amount * 92233720368547758; (qty - 9223372036854775806) / -1; qty * 2305843009213693952 + amount;
  CAST(qty * 922337203685477580 AS DECIMAL(30, 1)); <number>; <number>
text: kind => upper(<text>); coalesce(<text>, ''); <text> || CAST(qty AS TEXT);
  CASE WHEN <condition> THEN <text> WHEN <condition> THEN 'view' END; substr(<text>, 2, 1);
  nullif(<text>, 'pay'); date_format(<time>, 'yyyy-MM-dd'); date_format(<time>, '%d %H')
time: ts => date_trunc('<unit>', <time>); <time> + INTERVAL '5 hours';
  CASE WHEN <condition> THEN <time> END; CAST(<date> AS TIMESTAMP)
date: day; CAST(ts AS DATE) => to_date(<time>); last_day(<time>); add_months(<time>, 1);
  next_day(<time>, 'Sunday'); trunc_date(<time>, 'week'); date_add(<date>, 3)
condition: qty <op> 1; amount <op> 2.50; kind <op> 'pay'; ts <op> '2026-03-08 03:00:00';
  kind IN ('pay', 'cart', NULL); qty NOT IN (0, 2, 4, 9); kind IS NULL; amount <op> qty
  => (<number> <op> <number>); (2 <op> <int>); (<wide> <op> 9223372036854775807); (NOT <condition>);
  (<condition> AND <condition>); (<condition> OR <condition>); ((<condition>) IS NOT TRUE);
  (<text> LIKE '%a%'); (<text> <op> kind); (<date> <op> day); (<number> IS NOT NULL);
  (<int> IS DISTINCT FROM 2); (<time> BETWEEN '2026-03-07' AND '2026-03-09');
  CASE WHEN <condition> THEN <condition> ELSE <condition> END
value: <int>; <number>; <wide>; <text>; <time>; <date>; (<condition>)
key: <value> <direction>
direction: ASC; DESC; NULLS FIRST; DESC NULLS LAST
first_key: ; <key>,; (<condition>) <direction>,
total_order: <first_key> kind <direction>, ts <direction>, amount, qty DESC, day
filter: ; ; FILTER (WHERE <condition>)
total: count(*); count(<value>); sum(<wide>); sum(<number>); sum(price); min(<value>); max(<value>);
  bool_and(<condition>); bool_or(<condition>); count(DISTINCT oneid)
aggregate: <total> <filter>; <other_aggregate> <filter>
other_aggregate: avg(<wide>); avg(price); count(DISTINCT <value>); count(DISTINCT <value>);
  sum(DISTINCT <number>); avg(DISTINCT <int>); max_by(<value>, <value>); min_by(<value>, <value>);
  first_value(<value> ORDER BY <total_order>); last_value(<value> ORDER BY <total_order>);
  max(price); count(DISTINCT price); bit_xor(<int>); quantile(<number>, 0.5); stddev(qty);
  mode(<text>); array_agg(<value> ORDER BY <key>); string_agg(DISTINCT <text>, ',');
  array_agg(DISTINCT <value>); collect_list(<value> ORDER BY <key>, <key>); collect_list(<value>)
partition: PARTITION BY oneid; PARTITION BY oneid; PARTITION BY <value>, oneid
rows_frame: UNBOUNDED PRECEDING; BETWEEN 2 PRECEDING AND 1 FOLLOWING;
  BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING; BETWEEN 3 PRECEDING AND 2 PRECEDING
peers_frame: ; RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING;
  GROUPS BETWEEN CURRENT ROW AND CURRENT ROW
running: count(*); count(<value>); sum(amount); sum(<int>); avg(qty)
extreme: min(<value>); max(<value>)
window: row_number() OVER (<partition> ORDER BY <total_order>);
  rank() OVER (<partition> ORDER BY <key>); dense_rank() OVER (<partition> ORDER BY <key>, <key>);
  ntile(3) OVER (<partition> ORDER BY <total_order>);
  ntile(40) OVER (<partition> ORDER BY <total_order>);
  percent_rank() OVER (<partition> ORDER BY <key>); cume_dist() OVER (<partition> ORDER BY <key>);
  lag(<value>) OVER (<partition> ORDER BY <total_order>);
  lead(<text>, 2, 'none') OVER (<partition> ORDER BY <total_order>);
  lag(qty, -1, 0) OVER (<partition> ORDER BY <total_order>);
  first_value(<value>) OVER (<partition> ORDER BY <total_order> ROWS <rows_frame>);
  last_value(<value>) OVER (<partition> ORDER BY <total_order> ROWS <rows_frame>);
  <running> <filter> OVER (<partition> ORDER BY <total_order> ROWS <rows_frame>);
  <running> <filter> OVER (<partition> ORDER BY <key> <peers_frame>);
  <extreme> <filter> OVER (<partition> ORDER BY <key>); <total> <filter> OVER (<partition>)
table: t; t; o; l; a
join: JOIN; LEFT JOIN
on: ; AND x.kind = y.kind; AND x.qty = y.qty AND x.day = y.day; AND x.amount <op> y.amount;
  AND x.ts = y.ts; AND x.kind = y.kind AND x.qty <op> y.qty
not: ; NOT
rows: <table> => (SELECT <columns> FROM <rows> r WHERE <condition>);
  (SELECT oneid, <text> AS kind, <time> AS ts, TRY_CAST(<number> AS DECIMAL(12, 2)) AS amount, qty,
    price, <date> AS day FROM <rows> r);
  (SELECT <both> FROM <rows> x <join> <table> y ON x.oneid = y.oneid <on>);
  (SELECT <both> FROM <table> y RIGHT JOIN <rows> x ON x.oneid = y.oneid <on>);
  (SELECT <both> FROM <rows> x <join> a y
    ON x.oneid IS NOT DISTINCT FROM y.oneid AND x.kind IS NOT DISTINCT FROM y.kind);
  (SELECT <left> FROM <rows> x WHERE <not> EXISTS
    (SELECT 1 FROM <table> y WHERE x.oneid = y.oneid <on>));
  (SELECT <left> FROM <rows> x WHERE x.qty = 0 OR <not> EXISTS
    (SELECT 1 FROM <table> y WHERE x.oneid = y.oneid <on>));
  (SELECT <left> FROM <rows> x WHERE amount >= (SELECT avg(amount) FROM t WHERE t.oneid = x.oneid));
  (SELECT <both> FROM <rows> x <join> p y ON x.kind = y.kind);
  (SELECT <both> FROM p y JOIN <rows> x ON x.day = y.day);
  (SELECT <both> FROM <rows> x <join> p y ON x.amount < y.amount);
  (SELECT <left> FROM <rows> x LEFT JOIN p y ON x.kind = y.kind);
  (SELECT <left> FROM <rows> x WHERE kind IN (SELECT kind FROM p WHERE <condition>));
  (SELECT <both> FROM o x <join> l y ON x.qty = y.qty <on>);
  (SELECT x.oneid, city AS kind, ts, amount, spent AS qty, price, day
    FROM people x <join> <rows> y ON x.oneid = y.oneid);
  (SELECT oneid, kind, max(ts) AS ts, min(amount) AS amount, count(*) AS qty, max(price) AS price,
    day FROM <rows> r GROUP BY oneid, kind, day);
  (SELECT <columns> FROM <rows> x UNION ALL SELECT <columns> FROM <rows> y)
orders: (SELECT <columns> FROM o UNION ALL
  SELECT NULL, kind, ts, amount, qty, price, day FROM _guests_o)
order: ; ORDER BY oneid
query: SELECT oneid, <aggregate> AS a, <aggregate> AS b, <aggregate> AS c, <aggregate> AS d
    FROM <rows> r GROUP BY oneid <order>;
  SELECT oneid, <value> AS k, <value> AS l, <aggregate> AS a, <aggregate> AS b FROM <rows> r
    GROUP BY 1, 2, 3 <order>;
  SELECT oneid, kind, ts, amount, qty, day, <value> AS a, <value> AS b, <value> AS c, <value> AS d,
    <window> AS w FROM <rows> r <order>;
  SELECT oneid, kind, ts, amount, qty, day, <window> AS w,
    avg(amount) OVER (PARTITION BY oneid) AS v FROM <rows> r;
  SELECT <value> AS k, <total> <filter> AS a, <total> <filter> AS b FROM <rows> r GROUP BY 1;
  SELECT kind, <value> AS k, count(DISTINCT qty) AS a, <total> AS b FROM <orders> r GROUP BY 1, 2;
  SELECT qty, <aggregate> AS a FROM <orders> r WHERE qty IS NOT NULL GROUP BY qty
";

/// The text of a random query.
pub(super) fn random_query(random: &mut StdRng) -> String {
    let sql = expanded("<query>", 0, random);
    Vec::from_iter(sql.split_whitespace()).join(" ")
}

/// The text of the rule for `symbol`.
fn rule(symbol: &str) -> Option<&'static str> {
    let (_, rest) = RULES.split_once(&format!("\n{symbol}: "))?;
    let mut lines = rest.match_indices('\n').map(|(position, _)| position);
    let end = lines.find(|position| !rest[position + 1..].starts_with(' '))?;
    Some(&rest[..end])
}

/// `text` with an alternative for each symbol. `depth` is the number of recursions above it.
fn expanded(text: &str, depth: u32, random: &mut StdRng) -> String {
    let mut parts = text.split('<');
    let mut sql = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let symbol = part.split_once('>');
        let Some((rule, rest)) = symbol.and_then(|(name, rest)| Some((rule(name)?, rest))) else {
            sql += &format!("<{part}");
            continue;
        };
        let (alternatives, depth) = match rule.split_once("=>") {
            Some((ends, _)) if random.random_ratio((depth + 1).min(3), 3) => (ends, depth),
            Some((_, others)) => (others, depth + 1),
            None => (rule, depth),
        };
        let alternatives = Vec::from_iter(alternatives.split(';'));
        let chosen = alternatives[random.random_range(0..alternatives.len())];
        sql += &expanded(chosen.trim(), depth, random);
        sql += rest;
    }
    sql
}
