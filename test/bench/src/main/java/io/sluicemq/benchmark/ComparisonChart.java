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
    private static final int HEADING_HEIGHT = 44;
    private static final int ROW_HEIGHT = 24;

    private ComparisonChart() {}

    /** Every result must have a successful round. */
    static String svg(String title, List<ComparisonMetric> metrics, List<ScenarioResult> results) {
        var svg = new StringBuilder(format("""
                <svg xmlns="http://www.w3.org/2000/svg" width="%1$d" height="%2$d" viewBox="0 0 %1$d %2$d" role="img"
                  font-family="system-ui, sans-serif" font-size="13" fill="%3$s">
                <title>%4$s</title>
                """, NAME_WIDTH + metrics.size() * PANEL_WIDTH, y(results.size()), TEXT_COLOR, title));
        for (int row = 0; row < results.size(); row++) {
            svg.append(text(0, y(row) + 13, "", results.get(row).peer()));
        }
        int x = NAME_WIDTH;
        for (ComparisonMetric metric : metrics) {
            svg.append(text(x, 15, " font-weight=\"bold\"", metric.heading()));
            String direction = metric == ComparisonMetric.RATE ? "higher" : "lower";
            svg.append(text(x, 31, " font-size=\"11\"", direction + " is better"));
            double max = results.stream().mapToDouble(metric::median).max().orElseThrow();
            for (int row = 0; row < results.size(); row++) {
                ScenarioResult result = results.get(row);
                long width = metric.median(result) == 0 ? 0 : (long) Math.ceil(BAR_WIDTH * metric.median(result) / max);
                svg.append(format("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"17\" fill=\"%s\"/>\n",
                        x, y(row), width, result.peer().startsWith("sluicemq") ? OUR_COLOR : PEER_COLOR));
                svg.append(text(x + width + 5, y(row) + 13, "", metric.format(result)));
            }
            x += PANEL_WIDTH;
        }
        return svg.append("</svg>\n").toString();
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
