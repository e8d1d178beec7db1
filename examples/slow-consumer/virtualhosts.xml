<!-- The design's example, with its typing errors repaired. -->
<topic key="stocks.us.*">
  <consumer>
    <depth>4235264</depth>
    <messageAge>600000</messageAge>
    <messageCount>50</messageCount>
    <policy name="Delete">
      <options>
        <option name="delete-persistent" value="true"/>
      </options>
    </policy>
  </consumer>
</topic>
