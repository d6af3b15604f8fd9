package io.herald.multijvm;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption.DoNotIncludeTests;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** Checks the packages that decide about stored data: stores, archive, backups and pipes. */
@ArchTag("long")
@AnalyzeClasses(
    packages = {
      "io.herald.persistence",
      "io.herald.cluster",
      "io.herald.broker",
      "io.herald.tools",
      "io.herald.node",
      "io.herald.apps"
    },
    importOptions = DoNotIncludeTests.class)
class FileRulesTest {
  /** The methods that return false, null or 0 after an I/O error. */
  private static final String HIDES_ERRORS =
      "java\\.nio\\.file\\.Files\\.(exists|notExists|is(Directory|RegularFile|SymbolicLink|Readable|Writable))\\(.*"
          + "|java\\.io\\.File\\.(exists|isDirectory|isFile|canRead|canWrite|length|lastModified|list|listFiles)\\(.*";

  @ArchTest
  static final ArchRule AN_ERROR_IS_NOT_ABSENCE =
      noClasses()
          .should()
          .accessTargetWhere(
              describe(
                  "it hides I/O errors; use FileStatus",
                  access -> access.getTarget().getFullName().matches(HIDES_ERRORS)));
}
