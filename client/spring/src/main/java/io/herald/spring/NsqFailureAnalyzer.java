package io.herald.spring;

import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** Makes Spring Boot report an invalid property with a short message instead of a stack trace. */
final class NsqFailureAnalyzer
    extends AbstractFailureAnalyzer<NsqFailureAnalyzer.InvalidPropertyException> {
  /** An invalid property prevents the application from starting. */
  static final class InvalidPropertyException extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    InvalidPropertyException(String property, Throwable cause) {
      super(property + ": " + cause.getMessage(), cause);
    }
  }

  @Override
  protected FailureAnalysis analyze(Throwable failure, InvalidPropertyException wrong) {
    return new FailureAnalysis(wrong.getMessage(), "Correct the property.", wrong);
  }
}
