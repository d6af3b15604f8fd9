package io.herald.spring;

import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** Makes Spring Boot name the invalid property in a sentence, instead of printing a stack trace. */
final class NsqFailureAnalyzer
    extends AbstractFailureAnalyzer<NsqFailureAnalyzer.WrongPropertyException> {
  /** The application cannot start with a property. */
  static final class WrongPropertyException extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    WrongPropertyException(String property, Throwable cause) {
      super(property + ": " + cause.getMessage(), cause);
    }
  }

  @Override
  protected FailureAnalysis analyze(Throwable failure, WrongPropertyException wrong) {
    return new FailureAnalysis(wrong.getMessage(), "Correct the property.", wrong);
  }
}
