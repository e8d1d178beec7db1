package io.sluicemq.interop.identity;

import static io.sluicemq.interop.identity.IdentityBroker.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.testkit.TestDeadline;
import java.io.File;
import java.util.Optional;
import java.util.stream.Stream;
import org.openqa.selenium.By;
import org.openqa.selenium.WebDriverException;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;

/** The installed Chromium, for logins to the console. */
public final class ConsoleBrowser implements AutoCloseable {

    final ChromeDriver driver;

    /** Skips the calling test if the browser or its driver is not installed. */
    public ConsoleBrowser() {
        ChromeOptions options = new ChromeOptions().setBinary(require("chromium", "chromium")).addArguments(
                "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                "--disable-component-update", "--window-size=1280,1000");
        driver = new ChromeDriver(new ChromeDriverService.Builder()
                .usingDriverExecutable(require("chromedriver", "chromium-driver")).build(), options);
        driver.manage().timeouts().implicitlyWait(TestDeadline.DURATION);
    }

    private static File require(String name, String debianPackage) {
        Optional<File> program = Stream.of(System.getenv("PATH").split(File.pathSeparator))
                .map(directory -> new File(directory, name)).filter(File::canExecute).findFirst();
        assumeTrue(program.isPresent(), "Missing prerequisite: " + name + " (Debian package " + debianPackage + ")");
        return program.get();
    }

    void click(String label) {
        driver.findElement(By.xpath("//button[.='" + label + "']")).click();
    }

    /** Fills in the login form of the console or of the provider. */
    public void submit(String nameField, String name, String password) {
        driver.findElement(By.name(nameField)).sendKeys(name);
        driver.findElement(By.name("password")).sendKeys(password + "\n");
    }

    public void open(String url) {
        driver.get(url);
    }

    public void awaitText(String text) {
        eventually(() -> assertThat(text()).contains(text));
    }

    private String text() {
        try {
            return String.valueOf(driver.executeScript("return document.body?.textContent"));
        } catch (WebDriverException e) {
            return "the page is loading: " + e.getRawMessage();
        }
    }

    @Override
    public void close() {
        driver.quit();
    }
}
