// SPDX-License-Identifier: Apache-2.0
// Connector/J against leat-sql. Usage: java -cp JAR Driver.java URL...
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLIntegrityConstraintViolationException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.LocalDateTime;
import java.util.Arrays;

public class Driver {
    static void check(boolean holds, String what) {
        if (!holds)
            throw new AssertionError(what);
    }

    public static void main(String[] urls) throws Exception {
        for (String url : urls)
            use(url);
        System.out.println("done");
    }

    static void use(String url) throws Exception {
        LocalDateTime at = LocalDateTime.of(2024, 2, 29, 1, 2, 3, 456000000);
        byte[] bytes = {0, -1, 39, 92};
        try (Connection connection = DriverManager.getConnection(url)) {
            Statement statement = connection.createStatement();
            statement.execute("DROP TABLE IF EXISTS j");
            statement.execute("CREATE TABLE j (id BIGINT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) UNIQUE,"
                + " price DECIMAL(8,2), at DATETIME(3), data BLOB, flag BOOLEAN)");
            connection.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
            connection.setAutoCommit(false);
            PreparedStatement insert = connection.prepareStatement(
                "INSERT INTO j (name, price, at, data, flag) VALUES (?, ?, ?, ?, ?)", Statement.RETURN_GENERATED_KEYS);
            for (int i = 0; i < 3; i++) {
                insert.setString(1, "it's \u00e9" + i);
                insert.setBigDecimal(2, new BigDecimal("19.90"));
                insert.setObject(3, at);
                insert.setBytes(4, bytes);
                insert.setBoolean(5, true);
                insert.addBatch();
            }
            insert.executeBatch();
            ResultSet keys = insert.getGeneratedKeys();
            for (long id = 1; id <= 3; id++)
                check(keys.next() && keys.getLong(1) == id, "generated key " + id);
            Savepoint savepoint = connection.setSavepoint();
            check(statement.executeUpdate("DELETE FROM j") == 3, "deleted rows");
            connection.rollback(savepoint);
            connection.commit();
            try {
                statement.execute("INSERT INTO j (id) VALUES (1)");
                check(false, "a duplicate key was accepted");
            } catch (SQLIntegrityConstraintViolationException error) {
                check(error.getErrorCode() == 1062, "the error number");
            }
            PreparedStatement select = connection.prepareStatement("SELECT * FROM j WHERE id = ? AND at = ?");
            select.setInt(1, 2);
            select.setObject(2, at);
            ResultSet row = select.executeQuery();
            check(row.next() && row.getString("name").equals("it's \u00e91"), "text");
            check(row.getObject("price").equals(new BigDecimal("19.90")), "decimal");
            check(row.getObject("at").equals(at) && row.getObject("flag").equals(true), "datetime and boolean");
            check(Arrays.equals(row.getBytes("data"), bytes) && connection.isValid(60), "bytes");
        }
    }
}
