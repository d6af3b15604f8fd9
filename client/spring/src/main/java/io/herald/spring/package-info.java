/**
 * Spring Boot integration: consume with {@link io.herald.spring.NsqListener}, publish with {@link
 * io.herald.spring.NsqTemplate}, and configure with {@link io.herald.spring.NsqProperties}.
 */
package io.herald.spring;
