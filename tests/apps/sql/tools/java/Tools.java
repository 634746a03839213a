// SPDX-License-Identifier: Apache-2.0
// Flyway and Connector/J's metadata against leat-sql. Usage: java Tools FOLDER PORT PORT
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTimeoutException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.flywaydb.core.Flyway;

public final class Tools {
    private Tools() {}

    static void equal(Object actual, Object expected) {
        if (!actual.equals(expected))
            throw new AssertionError("got " + actual + ", expected " + expected);
    }

    static String column(ResultSet rows, String name) throws SQLException {
        List<String> found = new ArrayList<>();
        while (rows.next())
            found.add(rows.getString(name));
        return String.join(",", found);
    }

    static String url(String port) {
        return "jdbc:mysql://127.0.0.1:" + port + "/db?user=root";
    }

    static Flyway flyway(Path folder, String port) {
        return Flyway.configure().dataSource(url(port), "root", "").locations("filesystem:" + folder)
            .cleanDisabled(false).load();
    }

    static void migrate(Path folder, String port, String otherPort) throws Exception {
        Files.writeString(folder.resolve("V1__create.sql"),
            "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) NOT NULL, KEY (name));\n"
            + "CREATE TABLE part (id INT PRIMARY KEY, item INT, CONSTRAINT owner FOREIGN KEY (item)"
            + " REFERENCES item (id) ON DELETE CASCADE);\nINSERT INTO item (name) VALUES ('bolt');");
        equal(flyway(folder, port).migrate().migrationsExecuted, 1);
        Files.writeString(folder.resolve("V2__change.sql"),
            "ALTER TABLE item ADD price DECIMAL(8,2) DEFAULT 1.5;\nCREATE VIEW names AS SELECT name FROM item;");
        // Two instances of an application start at once. A named lock lets only one migrate.
        CompletableFuture<Integer> other =
            CompletableFuture.supplyAsync(() -> flyway(folder, otherPort).migrate().migrationsExecuted);
        equal(flyway(folder, port).migrate().migrationsExecuted + other.get(), 1);
        flyway(folder, port).validate();
    }

    static void reflect(Connection connection) throws SQLException {
        DatabaseMetaData data = connection.getMetaData();
        equal(column(data.getCatalogs(), "TABLE_CAT"), "db");
        equal(column(data.getTables("db", null, "%", null), "TABLE_NAME"), "flyway_schema_history,item,part,names");
        equal(column(data.getColumns("db", null, "item", "%"), "TYPE_NAME"), "INT,VARCHAR,DECIMAL");
        equal(column(data.getColumns("db", null, "item", "%"), "COLUMN_SIZE"), "10,20,8");
        equal(column(data.getColumns("db", null, "item", "%"), "IS_AUTOINCREMENT"), "YES,NO,NO");
        equal(column(data.getPrimaryKeys("db", null, "item"), "COLUMN_NAME"), "id");
        equal(column(data.getIndexInfo("db", null, "item", false, false), "INDEX_NAME"), "PRIMARY,name");
        equal(column(data.getImportedKeys("db", null, "part"), "PKTABLE_NAME"), "item");
        equal(column(data.getExportedKeys("db", null, "item"), "FK_NAME"), "owner");
        equal(column(data.getCrossReference("db", null, "item", "db", null, "part"), "DELETE_RULE"),
            String.valueOf(DatabaseMetaData.importedKeyCascade));
        equal(column(data.getProcedures("db", null, "%"), "PROCEDURE_NAME"), "");
        equal(data.getSQLKeywords().contains("STRAIGHT_JOIN"), true);
    }

    static void use(Statement statement) throws SQLException {
        equal(statement.executeUpdate("INSERT INTO part VALUES (1, 1)"), 1);
        ResultSet rows = statement.executeQuery("SELECT id, price FROM item");
        equal(rows.getMetaData().getTableName(2), "item");
        equal(rows.next(), true);
        rows.updateString("price", "2.25");
        rows.updateRow();
        equal(column(statement.executeQuery("SELECT price FROM item"), "price"), "2.25");
        equal(statement.executeUpdate("DELETE FROM item"), 1);
        equal(column(statement.executeQuery("SELECT id FROM part"), "id"), "");
        statement.setQueryTimeout(1); // the driver sends KILL QUERY
        try {
            statement.executeQuery("SELECT SLEEP(1000)");
            throw new AssertionError("the query was not ended");
        } catch (SQLTimeoutException expected) {
            equal(column(statement.executeQuery("SELECT 1 AS one"), "one"), "1");
        }
    }

    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        migrate(folder, arguments[1], arguments[2]);
        try (Connection connection = DriverManager.getConnection(url(arguments[1]))) {
            reflect(connection);
            use(connection.createStatement(ResultSet.TYPE_SCROLL_INSENSITIVE, ResultSet.CONCUR_UPDATABLE));
            flyway(folder, arguments[1]).clean();
            equal(column(connection.getMetaData().getTables("db", null, "%", null), "TABLE_NAME"), "");
        }
        System.out.println("done");
    }
}
