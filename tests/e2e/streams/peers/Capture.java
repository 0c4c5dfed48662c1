// Runs Debezium with a properties file, and appends each message to a file as KEY, a tab and VALUE.

import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.FileReader;
import java.io.PrintStream;
import java.util.Objects;
import java.util.Properties;

class Capture {
    public static void main(String[] arguments) throws Exception {
        var properties = new Properties();
        properties.load(new FileReader(arguments[0]));
        var out = new PrintStream(arguments[1], "UTF-8");
        DebeziumEngine.create(Json.class)
                .using(properties)
                .using((succeeded, message, error) -> {
                    new Exception(message, error).printStackTrace();
                    System.exit(1);
                })
                .notifying(change -> out.println(change.key() + "\t" + Objects.toString(change.value(), "")))
                .build()
                .run();
    }
}
