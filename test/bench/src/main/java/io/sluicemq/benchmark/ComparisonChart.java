package io.sluicemq.benchmark;

import java.util.List;
import java.util.Locale;

/** Draws a scenario's results as SVG bar charts, side by side. The colors suit light and dark backgrounds. */
final class ComparisonChart {
    private static final String TEXT_COLOR = "#767d86";
    private static final String OUR_COLOR = "#2f81f7";
    private static final String PEER_COLOR = "#98a1ab";
    private static final int NAME_WIDTH = 124;
    private static final int PANEL_WIDTH = 184;
    private static final int BAR_WIDTH = 112;
    static final int HEADING_HEIGHT = 44;
    static final int ROW_HEIGHT = 24;

    private ComparisonChart() {}

    /** Every result must have a successful round. */
    static String svg(String title, List<ComparisonMetric> metrics, List<ScenarioResult> results) {
        var body = new StringBuilder();
        for (int row = 0; row < results.size(); row++) {
            body.append(label(0, y(row), results.get(row).peer()));
        }
        int x = NAME_WIDTH;
        for (ComparisonMetric metric : metrics) {
            body.append(heading(x, metric.heading(), metric == ComparisonMetric.RATE ? "higher" : "lower"));
            double max = results.stream().mapToDouble(metric::median).max().orElseThrow();
            for (int row = 0; row < results.size(); row++) {
                ScenarioResult result = results.get(row);
                double width = metric.median(result) == 0 ? 0 : BAR_WIDTH * metric.median(result) / max;
                body.append(bar(x, y(row), width, result.peer(), metric.format(result)));
            }
            x += PANEL_WIDTH;
        }
        return document(title, x, y(results.size()), body);
    }

    static String document(String title, int width, int height, CharSequence body) {
        return format("""
                <svg xmlns="http://www.w3.org/2000/svg" width="%1$d" height="%2$d" viewBox="0 0 %1$d %2$d" role="img"
                  font-family="system-ui, sans-serif" font-size="13" fill="%3$s">
                <title>%4$s</title>
                %5$s</svg>
                """, width, height, TEXT_COLOR, title, body);
    }

    /** {@code better} is "higher" or "lower". */
    static String heading(int x, String heading, String better) {
        return text(x, 15, " font-weight=\"bold\"", heading) + text(x, 31, " font-size=\"11\"", better + " is better");
    }

    static String bar(int x, int y, double width, String peer, String value) {
        long pixels = (long) Math.ceil(width);
        return format("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"17\" fill=\"%s\"/>\n",
                x, y, pixels, peer.startsWith("sluicemq") ? OUR_COLOR : PEER_COLOR) + label(x + pixels + 5, y, value);
    }

    /** Returns text for the row whose top is at {@code y}. */
    static String label(long x, int y, String content) {
        return text(x, y + 13, "", content);
    }

    private static int y(int row) {
        return HEADING_HEIGHT + row * ROW_HEIGHT;
    }

    private static String text(long x, int y, String attributes, String content) {
        return format("<text x=\"%d\" y=\"%d\"%s>%s</text>\n", x, y, attributes, content);
    }

    private static String format(String pattern, Object... arguments) {
        return String.format(Locale.ROOT, pattern, arguments);
    }
}
