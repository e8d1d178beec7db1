package io.sluicemq.importer;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class JaasTranslatorTest extends ImportFixture {

    private static final String ARTEMIS = """
            /* A licence
               header */
            activemq {
               org.apache.activemq.artemis.spi.core.security.jaas.LDAPLoginModule required
                  debug=true // a comment
                  initialContextFactory=com.sun.jndi.ldap.LdapCtxFactory
                  connectionURL="ldap://one:1024 ldap://two"
                  connectionUsername="uid=admin,ou=system"
                  connectionPassword=secret
                  connectionProtocol=s
                  authentication=simple
                  userBase="ou=users,ou=system"
                  userSearchMatching="(uid={0})"
                  userSearchSubtree=true
                  roleBase="ou=roles,ou=system"
                  roleName=cn
                  roleSearchMatching="(|(member={0})(memberUid={1}))"
                  roleSearchSubtree=false
                  expandRoles=true
                  readTimeout=3000
                  referral=follow;
            };
            """;

    @Test
    void shouldImportTheLdapModuleOfArtemis() throws IOException {
        convert("login.config", ARTEMIS);

        assertOutput("""
                ldap:
                  urls: ['ldap://one:1024', 'ldap://two']
                  start-tls: false
                  bind-dn: uid=admin,ou=system
                  bind-password: secret
                  user-base: ou=users,ou=system
                  user-filter: (uid={user})
                  user-name-attribute: uid
                  group-base: ou=roles,ou=system
                  group-filter: (|(member={dn})(memberUid={user}))
                  group-name-attribute: cn
                  group-nesting: 8
                  timeout: 3000ms
                """);
        assertThat(report()).hasSize(3);
        assertReported("login.config:4:", "login.config:7:", "login.config:21:");
    }

    @Test
    void shouldImportAnActiveDirectoryModuleOfActiveMq() throws IOException {
        convert("login.config", """
                LdapConfiguration {
                  org.apache.activemq.jaas.LDAPLoginModule sufficient
                    connectionURL="ldap://ad:636/dc=corp,dc=com" connectionProtocol="ssl"
                    userBase="cn=Users" userSearchMatching="(&(objectClass=user)(sAMAccountName={0}))"
                    userRoleName="memberOf";
                };
                """);

        assertOutput("""
                ldap:
                  urls: ['ldaps://ad:636']
                  user-base: cn=Users,dc=corp,dc=com
                  user-filter: (&(objectClass=user)(sAMAccountName={user}))
                  user-name-attribute: sAMAccountName
                  group-base: dc=corp,dc=com
                """);
    }

    @Test
    void shouldConvertTheRolesOfADirectoryToGroups() throws IOException {
        convert("login.config", ARTEMIS, "broker.xml", """
                <core><security-settings><security-setting match="orders.#">
                  <permission type="send" roles="sales"/>
                </security-setting></security-settings></core>
                """);

        assertThat(result.yaml()).contains("groups:", "name: sales", "ldap:");
        assertThat(report()).noneMatch(line -> line.contains("no users were imported"));
    }

    @Test
    void shouldReportThatOtherDomainsAndModulesNoLongerRestrictLogins() throws IOException {
        for (String text : new String[] {
            ARTEMIS + "other { a.CertLoginModule required; };",
            ARTEMIS.replace("follow;", "follow; a.CertLoginModule required;")}) {
            convert("login.config", text);

            assertThat(report()).anyMatch(line -> line.contains("a directory password alone suffices"));
        }
    }

    @Test
    void shouldNotImportAModuleWithAnotherMeaning() throws IOException {
        for (String option : new String[] {"authentication=GSSAPI", "authenticateUser=false"}) {
            convert("login.config", ARTEMIS.replace("authentication=simple", option));

            assertThat(result.yaml()).doesNotContain("ldap:");
            assertThat(report()).singleElement().asString().contains("simple bind");
        }
    }

    @Test
    void shouldReportTheLineOfASyntaxError() throws IOException {
        convert("login.config", ARTEMIS.replace("connectionPassword=secret", "connectionPassword secret"));

        assertFailed("login.config:9:");
        assertThat(report()).noneMatch(line -> line.contains("secret"));
    }
}
