import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Answers "parse", "print" and "reads" as driver.c does, with Apache Avro's library. */
public class AvroOracle {
    record Parsed(Schema schema, List<Schema> imported) {}

    static final List<Parsed> ALL = new ArrayList<>();

    @SuppressWarnings("deprecation")
    static String run(String[] words) {
        if (words[0].equals("parse")) {
            var parser = new Schema.Parser();
            for (int i = 4; i < words.length; i += 2)
                parser.parse(words[i]);
            var imported = new ArrayList<>(parser.getTypes().values());
            ALL.add(new Parsed(parser.parse(words[2]), imported));
            return String.valueOf(ALL.size() - 1);
        }
        Parsed first = ALL.get(Integer.parseInt(words[1]));
        if (words[0].equals("print"))
            return first.schema.toString(first.imported, false);
        Schema writer = ALL.get(Integer.parseInt(words[2])).schema;
        var result = SchemaCompatibility.checkReaderWriterCompatibility(first.schema, writer);
        for (var obstacle : result.getResult().getIncompatibilities())
            throw new IllegalArgumentException(obstacle.getMessage());
        return "";
    }

    static void answer(String verdict, String text) throws Exception {
        System.out.println(verdict + Base64.getEncoder().encodeToString(text.getBytes("UTF-8")));
    }

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(",", -1);
            for (int i = 1; i < words.length; i++)
                words[i] = new String(Base64.getDecoder().decode(words[i]), "UTF-8");
            try {
                answer("ok,", run(words));
            } catch (RuntimeException e) {
                answer("no,", e.toString());
            }
        }
    }
}
