// The body of a request, and the data of a job.

package example;

record Order(String id, String item) {}
