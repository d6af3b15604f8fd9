<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.herald</groupId>
    <artifactId>herald</artifactId>
    <version>${revision}</version>
    <relativePath>../..</relativePath>
  </parent>

  <artifactId>herald-junit</artifactId>
  <name>Herald JUnit Extension</name>
  <description>Runs a broker for application tests.</description>

  <properties>
    <flatten.mode>ossrh</flatten.mode>
    <maven.deploy.skip>false</maven.deploy.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>compile</scope>
    </dependency>
    <!-- Bundled in this jar with its dependencies. It runs in a separate process, because the
         application may use other versions of them. -->
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-apps</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-client</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>the-node-is-packed</id>
            <phase>process-test-classes</phase>
            <goals>
              <goal>copy-resources</goal>
            </goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/io/herald/junit/node</outputDirectory>
              <resources>
                <resource>
                  <directory>${project.basedir}/../../apps/target/herald/lib</directory>
                  <!-- For pipes, for traffic between nodes, and for an archive in S3. -->
                  <excludes>
                    <exclude>*-${aws-sdk.version}.jar</exclude>
                    <exclude>native/</exclude>
                    <exclude>bc*.jar</exclude>
                    <exclude>kafka-clients-*.jar</exclude>
                    <exclude>lz4-java-*.jar</exclude>
                  </excludes>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <compress>false</compress>
            <manifestEntries>
              <Automatic-Module-Name>io.herald.junit</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
