package io.sluicemq.importer;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The examples of Qpid's design for slow-consumer disconnection, with their typing errors. */
class QpidTranslatorTest extends ImportFixture {

    private static final String TOPIC = """
            <topic key="stocks.us.*">
                <consumer>
                    <depth>4235264</depth>
                    <maessageAge>600000</messageAge>
                    <messageCount>50</messageCount>
                    <policy name="Delete">
                        <options>
                            <option name="includedelete-persistent" value="true"/>
                        </options>
                    </policy>
                </consumer>
            </topic>
            """;

    @Test
    void shouldReportEachTypingErrorByLineAndImportTheRepairedRule() throws IOException {
        convert("q.xml", TOPIC);
        assertFailed("q.xml:4: error: invalid XML");

        convert("q.xml", TOPIC.replace("/messageAge", "/maessageAge"));
        assertThat(report()).containsExactly(
                "q.xml:4: unsupported: topic[stocks.us.*]/maessageAge: not a known setting; did you mean 'messageAge'?",
                "q.xml:8: unsupported: policy[Delete]/option[includedelete-persistent]: not a known option; did you"
                        + " mean 'delete-persistent'?");

        convert("q.xml", TOPIC.replace("maessage", "message").replace("includedelete", "delete"));
        assertThat(report()).isEmpty();
        assertOutput("""
                topics:
                  - key: stocks.us.*
                    slow-consumer:
                      {depth: 4136KiB, message-count: 50, message-age: 10m, policy: {name: delete, delete-persistent: true}}
                """);
    }

    @Test
    void shouldApplyALoneRuleToAllTopics() throws IOException {
        String rule = "<consumer>\n<maximumDepth>%s</maximumDepth><policy name='Cycle'/></consumer>";
        convert("q.xml", rule.formatted("4235264<<depth>4235264"));
        assertFailed("q.xml:2: error: invalid XML");

        convert("q.xml", rule.formatted("100"));
        assertOutput("topics: [{key: '#', slow-consumer: {depth: 100, policy: {name: cycle}}}]");
        assertReported("q.xml:1: approximated: consumer");
    }

    @Test
    void shouldPutSpecificTopicsFirstAndReadTheReleasedFormat() throws IOException {
        String rule = "<slow-consumer-detection><messageCount>%d</messageCount><policy><name>TopicDelete</name>"
                + "<topicDelete><delete-persistent/></topicDelete></policy></slow-consumer-detection>";
        convert("q.xml", "<topics>" + rule.formatted(1) + "<topic><name>a.*</name>" + rule.formatted(2)
                + "</topic></topics><queues><queue><name>q</name>" + rule.formatted(3) + "</queue></queues>");

        assertOutput("""
                address-settings: [{match: q, slow-consumer: {message-count: 3, policy: %1$s}}]
                topics:
                  - {key: a.*, slow-consumer: {message-count: 2, policy: %1$s}}
                  - {key: '#', slow-consumer: {message-count: 1, policy: %1$s}}
                """.formatted("{name: delete, delete-persistent: true}"));
        assertThat(report()).isEmpty();
    }
}
