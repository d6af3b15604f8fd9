.PHONY: lint check run bench house path pictures site notice reference ratis simulate fuzz

# The format check and Error Prone, which only sees code as it is compiled, hence the clean build
lint:
	./mvnw -q -Plint,all clean test-compile

check:
	./mvnw --batch-mode verify

# The test suites of Ratis, against Herald's transport; needs an idle machine
ratis:
	./mvnw -q -Plaunch -pl persistence -am -Dtest='RatisSuitesTest*' -Dsurefire.failIfNoSpecifiedTests=false \
	  -Dherald.ratis-suites=true test

# The deterministic simulation: a minute of new seeds, or for example JOBS='1:42 3:1000+600s'
simulate:
	./mvnw -q -Pall -pl multi-jvm-tests -am -Dtest='SimulationTest#new*,ReplicationSimulationTest#new*' -Dsurefire.failIfNoSpecifiedTests=false \
	  -Dherald.test-output= -Dmodel.jobs='$(JOBS)' verify

# Runs a parser's property test under the coverage-guided fuzzer Jazzer: make fuzz TARGET=JsonPath SECONDS=60
# The corpus and any failing input stay in target/fuzz/TARGET. INPUT=FILE checks only that input.
JAZZER = 0.30.0
SECONDS = 600
FUZZ_SOURCE = $(shell git ls-files -co --exclude-standard '*/$(TARGET)FuzzTest.java')
FUZZ_MODULE = $(firstword $(subst /src/, ,$(FUZZ_SOURCE)))
FUZZ_CLASS = $(subst /,.,$(basename $(lastword $(subst /java/, ,$(FUZZ_SOURCE)))))
FUZZ_BUILD = $(CURDIR)/$(FUZZ_MODULE)/target
fuzz:
	@test -n '$(FUZZ_SOURCE)' || { echo 'Set TARGET to one of:'; \
	  git ls-files '*FuzzTest.java' | sed 's|.*/|  |; s|FuzzTest.java||' | sort; exit 1; }
	@for jar in jazzer jazzer-api; do \
	  ./mvnw -q -N dependency:copy -Dartifact=com.code-intelligence:$$jar:$(JAZZER) -DoutputDirectory=target/jazzer || exit; \
	done
	./mvnw -q -Plaunch -pl $(FUZZ_MODULE) -am test-compile dependency:build-classpath -Dmdep.outputFile=target/fuzz.classpath
	@mkdir -p target/fuzz/$(TARGET)/corpus
	@cd target/fuzz/$(TARGET) && java -Xmx512m -XX:-OmitStackTraceInFastThrow \
	  -cp "../../jazzer/*:$(FUZZ_BUILD)/test-classes:$(FUZZ_BUILD)/classes:$$(cat '$(FUZZ_BUILD)/fuzz.classpath')" \
	  com.code_intelligence.jazzer.Jazzer --target_class=io.herald.testkit.fuzz.JazzerEntry \
	  --target_args='$(FUZZ_CLASS) corpus' --instrumentation_includes='io.herald.**' \
	  --disabled_hooks=com.code_intelligence.jazzer.sanitizers.RegexInjection \
	  -max_total_time=$(SECONDS) -max_len=4096 -timeout=20 $(or $(abspath $(INPUT)),corpus)

run:
	./herald start

# make bench ARGS="herald=127.0.0.1:4150/4151@PID nsqd=127.0.0.1:5150/5151@PID"
bench:
	./herald bench $(ARGS)

# Files and lines of production code in each module
house:
	@for module in */src/main/java; do \
	  find $$module -name '*.java' -exec cat {} + | wc -l | tr '\n' ' '; \
	  echo "lines in $$(find $$module -name '*.java' | wc -l) files: $${module%%/*}"; \
	done

# The source files executed by one PUB, its delivery and its FIN, from coverage; run ./herald build first
JACOCO = 0.8.13
path:
	@rm -rf target/path
	@for jar in agent:$(JACOCO):jar:runtime core:$(JACOCO); do \
	  ./mvnw -q -N dependency:copy -Dartifact=org.jacoco:org.jacoco.$$jar -DoutputDirectory=target/path || exit; \
	done
	@java -cp target/path/org.jacoco.core-$(JACOCO).jar benchmarks/src/path/FilesOnPath.java \
	  target/path/org.jacoco.agent-$(JACOCO)-runtime.jar target/path/data

# Screenshots of the console for the documentation, from a node with some traffic; takes six minutes
pictures:
	./mvnw -q -Pall -pl multi-jvm-tests -am -Dpictures.phase=process-test-classes process-test-classes

# Regenerates NOTICE after a dependency was added or removed
notice:
	./mvnw -q -Plaunch,notice -pl apps -am compile

# Regenerates docs/reference after a setting, option, endpoint, metric or stored event has changed
reference:
	./mvnw -q -Plaunch -pl apps -am -Dtest=ReferenceTest -Dsurefire.failIfNoSpecifiedTests=false \
	  -Dherald.reference.write=true test

# The documentation as a site with search, in target/site. Needs: apt-get install mkdocs
site:
	@rm -rf target/site target/site-source && mkdir -p target/site-source
	@tar c *.md LICENSE docs | tar x -C target/site-source
	mkdocs build --strict -f docs/mkdocs.yml
