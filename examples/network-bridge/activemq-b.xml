<broker xmlns="http://activemq.apache.org/schema/core">
  <destinations>
    <queue physicalName="Q1"/>
    <queue physicalName="Q2"/>
  </destinations>
  <destinationPolicy>
    <policyMap>
      <policyEntries>
        <!-- Q2 is full after about 500 messages. -->
        <policyEntry queue="Q2" producerFlowControl="true" memoryLimit="700kb">
          <pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy>
        </policyEntry>
      </policyEntries>
    </policyMap>
  </destinationPolicy>
</broker>
