<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.sluicemq</groupId>
    <artifactId>sluicemq</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>

  <artifactId>sluicemq-test</artifactId>
  <packaging>pom</packaging>
  <description>Parent of the modules that contain only integration tests and campaigns.</description>

  <modules>
    <module>system</module>
    <module>interop</module>
    <module>simulation</module>
    <module>bench</module>
    <module>architecture</module>
    <module>report</module>
  </modules>

  <properties>
    <activemq.version>6.3.3</activemq.version>
    <artemis.version>2.57.0</artemis.version>
  </properties>

  <build>
    <plugins>
      <plugin>
        <!-- `mvn test` runs nothing in these modules, so they are compiled in a later phase. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-compile</id>
            <phase>prepare-package</phase>
          </execution>
          <execution>
            <id>default-testCompile</id>
            <phase>pre-integration-test</phase>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <id>default-test</id>
            <phase>none</phase>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <configuration>
          <includes>
            <include>**/*IT.java</include>
            <include>**/*Test.java</include>
            <include>**/*Properties.java</include>
          </includes>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
