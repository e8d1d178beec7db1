<broker xmlns="http://activemq.apache.org/schema/core">
  <destinations>
    <queue physicalName="Q1"/>
    <queue physicalName="Q2"/>
  </destinations>
  <networkConnectors>
    <!-- AUTO is the dispatch type with which ActiveMQ blocked both queues. The script substitutes b's actual port. -->
    <networkConnector name="to-b" uri="static:(tcp://127.0.0.1:61617)" userName="guest" password="guest"
        prefetchSize="1" remoteDispatchType="AUTO"/>
  </networkConnectors>
</broker>
