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
  <artifactId>sluicemq-test-simulation</artifactId>
  <name>SluiceMQ test: simulation</name>
  <description>The broker core and its log on simulated loops, clock and disk, by seeds; what test/run simulate runs.</description>
  <dependencies>
    <dependency>
      <groupId>io.sluicemq</groupId>
      <artifactId>sluicemq-broker</artifactId>
    </dependency>
    <dependency>
      <groupId>io.sluicemq</groupId>
      <artifactId>sluicemq-store</artifactId>
      <version>${project.version}</version>
      <classifier>tests</classifier>
    </dependency>
    <dependency>
      <groupId>io.sluicemq</groupId>
      <artifactId>sluicemq-testkit</artifactId>
      <scope>compile</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>compile</scope>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- Faults are what these tests are about: hundreds of them, each with its lines. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <logback.configurationFile>io/sluicemq/simulation/logback.xml</logback.configurationFile>
          </systemPropertyVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>copy-runtime-dependencies</id>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <phase>package</phase>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
