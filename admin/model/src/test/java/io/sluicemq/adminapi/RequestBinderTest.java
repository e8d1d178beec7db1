package io.sluicemq.adminapi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.adminapi.administration.UserRequest;
import io.sluicemq.adminapi.message.BrowseRequest;
import io.sluicemq.adminapi.message.ExchangePublishRequest;
import io.sluicemq.adminapi.message.GetRequest;
import io.sluicemq.adminapi.resource.AddressRequest;
import io.sluicemq.adminapi.resource.QueueRequest;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.topology.RoutingType;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

class RequestBinderTest {

    private static ObjectNode json(String text) {
        return (ObjectNode) JsonMapper.shared().readTree(text.replace('^', '"'));
    }

    @Test
    void shouldAcceptWhatToolsSend() {
        assertThat(RequestBinder.bind(
                json("{^durable^:^false^,^arguments^:[],^type^:null,^colour^:null,^messages_ready^:3}"),
                QueueRequest.class))
                .isEqualTo(new QueueRequest(false, null, null, json("{}")));
        assertThat(RequestBinder.bind(json("{^count^:^5^}"), GetRequest.class).count()).isEqualTo(5);
    }

    @Test
    void shouldTellAnAbsentListFromAnEmptyOne() {
        assertThat(RequestBinder.bind(json("{}"), UserRequest.class).groups()).isNull();
        assertThat(RequestBinder.bind(json("{^groups^:[]}"), UserRequest.class).groups()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', value = {
        "{^count^:0} | count is 0: expected a number from 1 to 1000",
        "{^count^:1.5} | count is 1.5: expected a number",
        "{^offset^:2147483648} | offset is 2147483648: expected a number from 0 to 2147483647",
        "{^selector^:1} | selector is 1: expected a string",
        "{^ids^:[]} | ids is []: expected an array of at least one string",
        "{^ids^:[null]} | ids is null: expected a string",
        "{^states^:[^old^]} | states is 'old': expected one of unacknowledged,",
        "{^name^:^q^} | unknown field 'name': expected one of selector, ids,"})
    void shouldNameTheFieldAndTheExpectation(String body, String error) {
        assertThatThrownBy(() -> RequestBinder.bind(json(body), BrowseRequest.class))
                .isInstanceOf(InvalidRequestException.class).hasMessageStartingWith(error);
    }

    @Test
    void shouldCheckNestedRecordsAndRequiredFields() {
        assertThatThrownBy(() -> RequestBinder.bind(json("{}"), ExchangePublishRequest.class))
                .hasMessage("payload is missing from the request body");
        ObjectNode unknown = json("{^payload^:^^,^properties^:{^colour^:1}}");
        assertThatThrownBy(() -> RequestBinder.bind(unknown, ExchangePublishRequest.class))
                .hasMessageStartingWith("unknown field 'colour'");
        assertThat(RequestBinder.bindKnownFields(unknown, ExchangePublishRequest.class).properties()).isNotNull();
    }

    @Test
    void shouldOfferEveryStateAndRoutingType() {
        assertThat(choices(BrowseRequest.class, "states"))
                .containsExactlyElementsOf(Stream.of(MessageState.values()).map(MessageState::label).toList());
        assertThat(choices(AddressRequest.class, "routing_types"))
                .containsExactlyInAnyOrderElementsOf(Stream.of(RoutingType.values()).map(RoutingType::label).toList());
    }

    private static String[] choices(Class<?> type, String field) {
        return JsonField.allOf(type).get(field).annotation(AllowedValues.class).value();
    }
}
