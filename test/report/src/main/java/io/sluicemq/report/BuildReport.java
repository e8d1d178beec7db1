package io.sluicemq.report;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.SAXException;

/**
 * Summarizes the results of Surefire and Failsafe: the tests and the test time of each module, the slowest classes, and
 * the skipped tests, grouped by reason. A reason that starts with {@value #MISSING_PREREQUISITE} names a package or permission that
 * would enable the test.
 */
public final class BuildReport {

    private static final String MISSING_PREREQUISITE = "Missing prerequisite:";
    /** The depth of {@code protocol/amqp10/target/surefire-reports/TEST-*.xml}. */
    private static final int MAX_REPORT_DEPTH = 5;
    private static final int SLOWEST_CLASSES = 30;

    private BuildReport() {}

    /** Takes the project directory, the build's start time (ISO 8601), whether prerequisites are required, and the tier. */
    public static void main(String[] args) throws IOException {
        System.exit(
                print(Path.of(args[0]), Instant.parse(args[1]), Boolean.parseBoolean(args[2]), args[3], System.out));
    }

    /** Prints the report and returns the exit code. Results left by earlier builds are ignored. */
    static int print(Path project, Instant buildStart, boolean strict, String tier, PrintStream out)
            throws IOException {
        Map<String, Map<String, Integer>> byReason = new TreeMap<>();
        Map<String, Double> moduleSeconds = new TreeMap<>();
        Map<String, Double> classSeconds = new TreeMap<>();
        Map<String, Integer> moduleTests = new TreeMap<>();
        List<String> failed = new ArrayList<>();
        for (Path file : resultFiles(project, buildStart)) {
            Element suite = parse(file);
            double seconds = Double.parseDouble(suite.getAttribute("time").replace(",", ""));
            Path module = project.relativize(file.getParent().getParent().getParent());
            moduleSeconds.merge(module.toString(), seconds, Double::sum);
            classSeconds.merge(suite.getAttribute("name"), seconds, Double::sum);
            NodeList skipped = suite.getElementsByTagName("skipped");
            moduleTests.merge(module.toString(),
                    suite.getElementsByTagName("testcase").getLength() - skipped.getLength(), Integer::sum);
            if (suite.getElementsByTagName("failure").getLength() + suite.getElementsByTagName("error").getLength()
                    > 0) {
                failed.add(suite.getAttribute("name"));
            }
            for (int i = 0; i < skipped.getLength(); i++) {
                Element skip = (Element) skipped.item(i);
                String testClass = ((Element) skip.getParentNode()).getAttribute("classname");
                byReason.computeIfAbsent(reason(skip), _ -> new TreeMap<>()).merge(testClass, 1, Integer::sum);
            }
        }
        out.println("Tests run by module:");
        moduleTests.forEach((module, count) -> out.printf(Locale.ROOT, "%8d    %s%n", count, module));
        printSlowest("Test time by module:", moduleSeconds, moduleSeconds.size(), out);
        printSlowest("Slowest test classes:", classSeconds, SLOWEST_CLASSES, out);
        out.println(byReason.isEmpty() ? "No tests were skipped." : "Skipped tests, by reason:");
        byReason.forEach((reason, classes) -> {
            out.println("  " + reason);
            classes.forEach((testClass, count) -> out.println("      " + testClass + " (" + count + ")"));
        });
        out.println("Tests run in the " + tier + " tier: " + moduleTests.values().stream().mapToInt(n -> n).sum());
        if (!failed.isEmpty()) { // reached with -Dmaven.test.failure.ignore
            out.println("Classes with failed tests: " + failed);
            return 1;
        }
        if (strict && byReason.keySet().stream().anyMatch(reason -> reason.startsWith(MISSING_PREREQUISITE))) {
            out.println("This build requires all prerequisites (-DrequirePrerequisites).");
            return 1;
        }
        return 0;
    }

    private static void printSlowest(String heading, Map<String, Double> seconds, int limit, PrintStream out) {
        out.println(heading);
        seconds.entrySet().stream()
                .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
                .limit(limit)
                .forEach(entry -> out.printf(Locale.ROOT, "%8.1f s  %s%n", entry.getValue(), entry.getKey()));
    }

    private static List<Path> resultFiles(Path project, Instant since) throws IOException {
        try (Stream<Path> files = Files.find(project, MAX_REPORT_DEPTH,
                (file, attributes) -> file.getFileName().toString().matches("TEST-.*\\.xml")
                        && !attributes.lastModifiedTime().toInstant().isBefore(since))) {
            return files.toList();
        }
    }

    private static Element parse(Path file) throws IOException {
        try {
            return DocumentBuilderFactory.newDefaultInstance().newDocumentBuilder().parse(file.toFile())
                    .getDocumentElement();
        } catch (SAXException | ParserConfigurationException e) {
            throw new IOException("cannot parse " + file, e);
        }
    }

    /** A disabled test has its reason in an attribute; a failed assumption has it in a stack trace. */
    private static String reason(Element skip) {
        String text = (skip.getAttribute("message") + "\n" + skip.getTextContent()).strip();
        return text.lines().findFirst().orElse("No reason given")
                .replaceFirst("^([\\w.]+Exception: )?(Assumption failed: )?", "");
    }
}
