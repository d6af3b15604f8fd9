<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.herald</groupId>
    <artifactId>herald</artifactId>
    <version>${revision}</version>
  </parent>

  <artifactId>herald-apps</artifactId>
  <name>Herald Apps</name>
  <description>The herald command and its entry points.</description>

  <dependencies>
    <!-- First on the class path: to load a class that is not cached, the JVM opens every jar that
         comes before its own. -->
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-tools</artifactId>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-http-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-node</artifactId>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-cluster-config</artifactId>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-cluster</artifactId>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
    </dependency>
    <dependency>
      <groupId>commons-io</groupId>
      <artifactId>commons-io</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
    <dependency>
      <groupId>org.yaml</groupId>
      <artifactId>snakeyaml</artifactId>
    </dependency>
    <dependency>
      <groupId>com.networknt</groupId>
      <artifactId>json-schema-validator</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.herald</groupId>
      <artifactId>herald-testkit</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <finalName>herald-apps</finalName>
    <plugins>
      <!-- ./herald runs the jars in target/herald/lib. A single jar would have to merge Akka's
           reference.conf files. Herald's own jar is copied last, so if it exists, all others do. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>libraries-are-laid-out</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <overWriteSnapshots>true</overWriteSnapshots>
              <outputDirectory>${project.build.directory}/herald/lib</outputDirectory>
            </configuration>
          </execution>
          <!-- So that no command has to unpack them to /tmp; see NativeLibraries. -->
          <execution>
            <id>native-libraries-are-unpacked</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>unpack-dependencies</goal>
            </goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <includeArtifactIds>zstd-jni,snappy-java,netty-transport-native-io_uring</includeArtifactIds>
              <includes>linux/amd64/*.so,linux/aarch64/*.so,**/Linux/x86_64/*.so,**/Linux/aarch64/*.so,META-INF/native/*.so</includes>
              <outputDirectory>${project.build.directory}/herald/lib/native</outputDirectory>
              <markersDirectory>${project.build.directory}/herald/unpacked</markersDirectory>
              <fileMappers>
                <org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
                  <pattern>.*[Ll]inux/(\w+)/(libzstd-jni|libsnappyjava).*</pattern>
                  <replacement>$2-$1.so</replacement>
                </org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
                <org.codehaus.plexus.components.io.filemappers.FlattenFileMapper/>
              </fileMappers>
            </configuration>
          </execution>
          <!-- LZ4 looks for one file name, so each architecture needs a directory. -->
          <execution>
            <id>lz4-is-unpacked</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>unpack-dependencies</goal>
            </goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <includeArtifactIds>lz4-java</includeArtifactIds>
              <includes>**/linux/amd64/*.so,**/linux/aarch64/*.so</includes>
              <outputDirectory>${project.build.directory}/herald/lib/native</outputDirectory>
              <markersDirectory>${project.build.directory}/herald/unpacked</markersDirectory>
              <fileMappers>
                <org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
                  <pattern>.*/linux/</pattern>
                  <replacement>./</replacement>
                </org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
                <org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
                  <pattern>amd64</pattern>
                  <replacement>x86_64</replacement>
                </org.codehaus.plexus.components.io.filemappers.RegExpFileMapper>
              </fileMappers>
            </configuration>
          </execution>
          <!-- For CacheableJars, and for SlimJars in a release. -->
          <execution>
            <id>jar-tools-are-laid-out</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>copy</goal>
            </goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>org.ow2.asm</groupId>
                  <artifactId>asm</artifactId>
                  <version>${asm.version}</version>
                </artifactItem>
              </artifactItems>
              <outputDirectory>${project.build.directory}/jar-tools</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>libraries-are-cacheable</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>exec</goal>
            </goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <arguments>
                <argument>-XX:TieredStopAtLevel=1</argument>
                <argument>-cp</argument>
                <argument>${project.build.directory}/jar-tools/asm-${asm.version}.jar</argument>
                <argument>${project.basedir}/src/launcher/CacheableJars.java</argument>
                <argument>${project.build.directory}/herald/lib</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Classes called *IT run ./herald itself and therefore need the jars. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <id>launcher-is-tested</id>
            <phase>integration-test</phase>
            <goals>
              <goal>test</goal>
            </goals>
            <configuration>
              <includes>
                <include>**/*IT.java</include>
              </includes>
              <systemPropertyVariables>
                <herald.launcher>${project.basedir}/../herald</herald.launcher>
                <herald.test-output>${project.build.directory}/launcher-test-output.log</herald.test-output>
              </systemPropertyVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <outputDirectory>${project.build.directory}/herald/lib</outputDirectory>
          <archive>
            <manifest>
              <addClasspath>true</addClasspath>
              <mainClass>io.herald.apps.Main</mainClass>
            </manifest>
            <!-- Passing these on the command line would slow down every JVM start. -->
            <manifestEntries>
              <Add-Opens>java.base/java.nio</Add-Opens>
              <Enable-Native-Access>ALL-UNNAMED</Enable-Native-Access>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- For make notice: writes NOTICE from the dependencies that are shipped. -->
    <profile>
      <id>notice</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>license-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>generate-notice</id>
                <phase>compile</phase>
                <goals>
                  <goal>add-third-party</goal>
                </goals>
                <configuration>
                  <fileTemplate>${project.basedir}/src/release/NOTICE.ftl</fileTemplate>
                  <outputDirectory>${project.basedir}/..</outputDirectory>
                  <thirdPartyFilename>NOTICE</thirdPartyFilename>
                  <includedScopes>compile,runtime</includedScopes>
                  <excludedScopes>test,provided,system</excludedScopes>
                  <excludedGroups>io\.herald</excludedGroups>
                  <failOnMissing>true</failOnMissing>
                  <force>true</force>
                  <!-- The name to print first, then the spellings found in POMs. -->
                  <licenseMerges>
                    <licenseMerge>Apache-2.0|Apache 2|Apache 2.0|Apache License 2.0|Apache License, Version 2.0|The Apache License, Version 2.0|The Apache Software License, Version 2.0|The Apache Software License, version 2.0</licenseMerge>
                    <licenseMerge>BUSL-1.1, now Apache-2.0 (see above)|BUSL-1.1</licenseMerge>
                    <licenseMerge>BSD-2-Clause|BSD 2-Clause License</licenseMerge>
                    <licenseMerge>BSD-3-Clause|Go License</licenseMerge>
                    <licenseMerge>CC0-1.0|Public Domain, per Creative Commons CC0</licenseMerge>
                    <licenseMerge>EPL-2.0|EPL 2.0</licenseMerge>
                    <licenseMerge>GPL-2.0 with Classpath Exception|GPL2 w/ CPE</licenseMerge>
                    <licenseMerge>MIT|The MIT License|Bouncy Castle Licence</licenseMerge>
                  </licenseMerges>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- For ./herald release: the SBOM. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.cyclonedx</groupId>
            <artifactId>cyclonedx-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>contents-are-listed</id>
                <phase>package</phase>
                <goals>
                  <goal>makeBom</goal>
                </goals>
                <configuration>
                  <projectType>application</projectType>
                  <outputFormat>json</outputFormat>
                  <!-- A random serial number would make the build irreproducible. -->
                  <includeBomSerialNumber>false</includeBomSerialNumber>
                  <includeTestScope>false</includeTestScope>
                  <skipNotDeployed>false</skipNotDeployed>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
