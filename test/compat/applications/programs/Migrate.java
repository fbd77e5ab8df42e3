import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.flywaydb.core.Flyway;

/** Starts a migrator for each address in DATABASES at the same time, and prints what each address has afterwards. */
public class Migrate {
  static final String USER = System.getenv("PGUSER");
  static final String PASSWORD = System.getenv("PGPASSWORD");

  static Flyway flyway(String url) {
    return Flyway.configure().dataSource(url, USER, PASSWORD).locations("filesystem:migrations").load();
  }

  static void show(String url, String query) throws Exception {
    try (Connection connection = DriverManager.getConnection(url, USER, PASSWORD)) {
      ResultSet rows = connection.createStatement().executeQuery(query);
      while (rows.next()) System.out.println("result " + rows.getString(1));
    }
  }

  public static void main(String[] arguments) throws Exception {
    List<String> urls = Arrays.stream(System.getenv("DATABASES").split(" ")).map(at -> "jdbc:postgresql://" + at).toList();
    List<Callable<Integer>> migrators =
        urls.stream().map(Migrate::flyway).<Callable<Integer>>map(flyway -> () -> flyway.migrate().migrationsExecuted).toList();
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<Integer>> counts = threads.invokeAll(migrators);
    threads.shutdown();
    int executed = 0;
    for (Future<Integer> count : counts) executed += count.get();
    System.out.println("result executed " + executed);
    for (String url : urls) {
      flyway(url).validate();
      show(url, "SELECT concat_ws(' ', installed_rank, version, description, success) FROM flyway_schema_history ORDER BY installed_rank");
      show(url, "SELECT account::text FROM account ORDER BY id");
      show(url, "SELECT total::text FROM total");
    }
  }
}
