<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.sluicemq</groupId>
    <artifactId>sluicemq-test</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>sluicemq-test-embedding</artifactId>
  <description>Uses the broker as an application and its tests would, on JUnit 6: the code of docs/embedding.md.</description>
  <dependencies>
    <dependency>
      <groupId>io.sluicemq</groupId>
      <artifactId>sluicemq-junit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.rabbitmq</groupId>
      <artifactId>amqp-client</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <skipIfEmpty>true</skipIfEmpty>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
