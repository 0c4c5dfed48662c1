// Prints what ../clients.rs expects, through the PostgreSQL JDBC driver.

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

public class Jdbc {
  private static final String QUERY =
      "SELECT city, count(*), sum(amount), max(due) FROM orders WHERE amount > ? AND paid_at >= ?"
          + " AND due < ? AND city <> ? AND quantity = ANY (?) GROUP BY city ORDER BY city";

  /** The driver prepares a statement on the server, with binary results, from its fifth run on. */
  private static final int RUNS = 7;

  public static void main(String[] arguments) throws SQLException {
    try (Connection connection = DriverManager.getConnection(arguments[0])) {
      DatabaseMetaData catalog = connection.getMetaData();
      check(column(catalog.getSchemas(), "TABLE_SCHEM"), "information_schema pg_catalog public");
      check(column(catalog.getPrimaryKeys(null, "public", "people"), "COLUMN_NAME"), "");
      check(column(catalog.getImportedKeys(null, "public", "people"), "FK_NAME"), "");
      check(column(catalog.getColumns(null, "public", "people", "%"), "TYPE_NAME"),
          "int8 _text int8 bool");
      check(column(catalog.getColumns(null, "public", "orders", "amount"), "DECIMAL_DIGITS"), "2");
      String[] types = {"TABLE"};
      System.out.println(column(catalog.getTables(null, "public", "%", types), "TABLE_NAME"));
      System.out.println(column(catalog.getColumns(null, "public", "people", "%"), "COLUMN_NAME"));

      PreparedStatement query = connection.prepareStatement(QUERY);
      query.setBigDecimal(1, new BigDecimal("19.99"));
      query.setTimestamp(2, Timestamp.from(Instant.parse("2026-01-10T00:00:00Z")));
      query.setDate(3, Date.valueOf("2026-04-15"));
      query.setString(4, "su'zhou");
      query.setArray(5, connection.createArrayOf("int4", new Integer[] {2, 3}));
      String first = rows(query.executeQuery());
      for (int run = 1; run < RUNS; run++) {
        check(rows(query.executeQuery()), first);
      }
      System.out.print(first);
    }
  }

  private static String column(ResultSet rows, String name) throws SQLException {
    List<String> values = new ArrayList<>();
    while (rows.next()) {
      values.add(rows.getString(name));
    }
    return String.join(" ", values);
  }

  private static String rows(ResultSet rows) throws SQLException {
    StringBuilder text = new StringBuilder();
    while (rows.next()) {
      text.append(String.format("%s|%d|%s|%s\n",
          rows.getString(1), rows.getLong(2), rows.getBigDecimal(3), rows.getDate(4)));
    }
    return text.toString();
  }

  private static void check(String found, String expected) {
    if (!found.equals(expected)) {
      throw new AssertionError("expected `" + expected + "`, found `" + found + "`");
    }
  }
}
