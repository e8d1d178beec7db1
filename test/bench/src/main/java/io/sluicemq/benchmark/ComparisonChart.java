package io.sluicemq.benchmark;

import io.sluicemq.benchmark.PerformanceTable.ProductRow;
import java.util.List;
import java.util.Locale;

/** Draws a table as SVG bar charts, each with its own scale. The colors suit light and dark backgrounds. */
final class ComparisonChart {
    private static final String TEXT_COLOR = "#767d86";
    private static final String OUR_COLOR = "#2f81f7";
    private static final String PEER_COLOR = "#98a1ab";
    private static final String BOLD = " font-weight=\"bold\"";
    private static final int NAME_WIDTH = 80;
    private static final int PANELS_WIDTH = 720;
    private static final int VALUE_WIDTH = 70;
    private static final int HEADING_HEIGHT = 40;
    private static final int ROW_HEIGHT = 21;
    private static final int GROUP_GAP = 10;

    private ComparisonChart() {}

    static String svg(String title, PerformanceTable table) {
        // The median latency of a saturated load reflects only its backlog.
        List<ComparisonMetric> metrics = table.metrics.stream().filter(each -> each != ComparisonMetric.P50).toList();
        int panelWidth = PANELS_WIDTH / Math.max(1, metrics.size());
        var body = new StringBuilder();
        for (ComparisonMetric metric : metrics) {
            int x = NAME_WIDTH + metrics.indexOf(metric) * panelWidth;
            body.append(text(x, 0, BOLD, metric.heading)).append(
                    text(x, 16, " font-size=\"11\"", (metric.isHigherBetter() ? "higher" : "lower") + " is better"));
        }
        int y = HEADING_HEIGHT;
        for (var load : table.loads.entrySet()) {
            body.append(text(0, y, BOLD, load.getKey()));
            for (ProductRow row : load.getValue()) {
                y += ROW_HEIGHT;
                body.append(text(0, y, "", row.product()));
                for (ComparisonMetric metric : metrics) {
                    int x = NAME_WIDTH + metrics.indexOf(metric) * panelWidth;
                    int width = (int) Math.ceil((panelWidth - VALUE_WIDTH) * share(row, load.getValue(), metric));
                    body.append(format("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"17\" fill=\"%s\"/>\n", x, y,
                            width, row.product().equals(PerformanceTable.OWN_PRODUCT) ? OUR_COLOR : PEER_COLOR))
                            .append(text(x + width + 5, y, "", row.format(metric)));
                }
            }
            y += ROW_HEIGHT + GROUP_GAP;
        }
        return format("""
                <svg xmlns="http://www.w3.org/2000/svg" width="%1$d" height="%2$d" viewBox="0 0 %1$d %2$d" role="img"
                  font-family="system-ui, sans-serif" font-size="13" fill="%3$s">
                <title>%4$s</title>
                %5$s</svg>
                """, NAME_WIDTH + PANELS_WIDTH, y, TEXT_COLOR, title, body);
    }

    /** The largest value has the full width. Beside a timeout, every finite value therefore has none. */
    private static double share(ProductRow row, List<ProductRow> rows, ComparisonMetric metric) {
        double value = row.median(metric);
        if (Double.isNaN(value) || value == 0) {
            return 0;
        }
        double max = rows.stream().mapToDouble(each -> each.median(metric)).filter(each -> each > 0).max()
                .orElseThrow();
        return value == max ? 1 : value / max;
    }

    /** Returns text for the row whose top is at {@code y}. */
    private static String text(int x, int y, String attributes, String content) {
        return format("<text x=\"%d\" y=\"%d\"%s>%s</text>\n", x, y + 13, attributes, content);
    }

    private static String format(String pattern, Object... arguments) {
        return String.format(Locale.ROOT, pattern, arguments);
    }
}
