"""Derives the configuration of a worker from WildFly's own standalone-full.xml, which keeps its pools and timeouts."""

from xml.dom import minidom

# Without the others, a server starts faster and opens no port.
SUBSYSTEMS = {"bean-validation", "deployment-scanner", "ee", "ejb3", "elytron", "io", "jca", "logging", "naming", "transactions"}
EXTENSIONS = SUBSYSTEMS | {"connector", "messaging-activemq"}
UNUSED_ELEMENTS = {"management", "default-bindings", "distributable-cache", "remote", "remote-naming", "iiop"}

# The transaction manager would otherwise take two minutes to complete a transaction that is in doubt.
PROPERTIES = ["-DRecoveryEnvironmentBean.periodicRecoveryPeriod=3", "-DRecoveryEnvironmentBean.recoveryBackoffPeriod=1"]


def is_unused(element):
    if element.tagName == "subsystem":
        return SUBSYSTEMS.isdisjoint(element.namespaceURI.split(":"))
    if element.tagName == "extension":
        return element.getAttribute("module").split(".")[-1] not in EXTENSIONS
    return element.tagName in UNUSED_ELEMENTS


def derive(home, subsystems, broker_port):
    document = minidom.parse(str(home / "standalone/configuration/standalone-full.xml"))
    for element in filter(is_unused, document.getElementsByTagName("*")):
        element.parentNode.removeChild(element)
    text = document.toxml().replace('scan-interval="5000"', 'scan-interval="500"')
    for parent, children in {
        "profile": subsystems.replace("${broker.port}", str(broker_port)),
        "socket-binding-group": '<outbound-socket-binding name="broker">'
                                f'<remote-destination host="127.0.0.1" port="{broker_port}"/></outbound-socket-binding>',
    }.items():
        text = text.replace(f"</{parent}>", f"{children}</{parent}>")
    return text
